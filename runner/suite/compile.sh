# Part of link.sh, for a call of Go's compiler: "$tool" "$@". Chunks that begin together all miss the same packages in Go's cache.
# The first compiles one, and hands it to those that wait for its lock, in the file of that lock. They have it open when it is removed.
out='' id='' header='' before=''
for arg; do
	case $before in
	-o) out=$arg ;;
	-buildid) id=${arg%%/*} ;; # the key of the package in Go's cache
	-asmhdr) header=${arg##*/} ;; # beside the archive
	esac
	before=$arg
done
lock=$cache/labmesh.compiles-$id-d
if [ -z "$id" ] || [ -z "$out" ] || ! { command exec 9<>"$lock"; } 2>/dev/null; then
	exec "$tool" "$@"
fi

if ! own flock -n 9; then
	# The other may be stopped, or killed. The archive comes last, so all is there if it is.
	if own flock -s -w 60 9 && own tar -xmf - -C "${out%/*}" <&9 && [ -s "$out" ]; then
		exit 0
	fi
	own rm -f "$lock" "$out"
	exec "$tool" "$@" 9>&-
fi

said=$("$tool" "$@" 2>&1 9>&-)
code=$?
if [ -n "$said" ]; then # the others are to say that too
	printf '%s\n' "$said"
elif [ "$code" = 0 ]; then
	own tar -cf - -C "${out%/*}" ${header:+"$header"} "${out##*/}" >&9
fi
own rm -f "$lock"
exit "$code"
