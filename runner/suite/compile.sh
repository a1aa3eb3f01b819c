# Part of link.sh, for a call of Go's compiler: "$tool" "$@". Chunks that begin together all miss the same packages in Go's cache.
# The first compiles one, and hands it to those that wait for its lock, in the file of that lock. They have it open when it is removed.
out='' object='' header='' id='' before=''
for arg; do
	case $before,$arg in
	-o,*) out=$arg ;;
	-linkobj,*) object=$arg ;; # since Go 1.28
	-asmhdr,*) header=$arg ;;
	-buildid,*) id=${arg%%/*} ;; # the key of the package in Go's cache
	-trimpath,* | -importcfg,* | -embedcfg,* | -symabis,* | *,-coveragecfg=* | *,-pgoprofile=* | *.go) ;; # it only reads these
	*,/* | *,-*=/*) exec "$tool" "$@" ;; # a file that it may write, and that the others would lack
	esac
	before=$arg
done
lock=$cache/labmesh.compiling-$id-d
if [ -z "$id" ] || [ -z "$out" ] || ! { command exec 9<>"$lock"; } 2>/dev/null; then
	exec "$tool" "$@"
fi

# take puts one of the other's files in its place here. Only their extensions are alike: each Go numbers its packages in its own way.
take() { [ -z "$1" ] || own mv "$out.taken"/*."${1##*.}" "$1"; }

if ! own flock -n 9; then
	# The other may be stopped, or killed.
	if own flock -s -w 60 9 && own mkdir "$out.taken" && own tar -xmf - -C "$out.taken" <&9 && take "$header" && take "$object" && take "$out"; then
		exit 0
	fi
	own rm -f "$lock" "$out" "$object"
	exec "$tool" "$@" 9>&-
fi

said=$("$tool" "$@" 2>&1 9>&-)
code=$?
if [ -n "$said" ]; then # the others are to say that too
	printf '%s\n' "$said"
elif [ "$code" = 0 ]; then
	own tar -cf - ${header:+-C "${header%/*}" "${header##*/}"} ${object:+-C "${object%/*}" "${object##*/}"} -C "${out%/*}" "${out##*/}" >&9
fi
own rm -f "$lock"
exit "$code"
