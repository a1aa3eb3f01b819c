# A CycloneDX bill of materials from what `go version -m -json` reads in a binary.
def library($name; $release): {type: "library", name: $name, version: $release, purl: "pkg:golang/\($name)@\($release | @uri)"};

{
  bomFormat: "CycloneDX",
  specVersion: "1.5",
  version: 1,
  metadata: {
    timestamp: (env.SOURCE_DATE_EPOCH | tonumber | todate),
    component: {
      type: "application",
      name: (.Path | split("/") | last),
      version: $version,
      hashes: [{alg: "SHA-256", content: $sha256}],
      licenses: [{license: {id: "MIT"}}],
      properties: [.Settings[] | {name: "go:build:\(.Key)", value: (.Value // "")}]
    }
  },
  components: [library("stdlib"; .GoVersion | ltrimstr("go")), (.Deps[] | .Replace // . | library(.Path; .Version))]
}
