# Completion of synod(1), for bash 3.2 and later.  Commands and options come from `synod --help`
# itself, paths and services from the ensemble (within a second, or not at all).
#
# Node names are untrusted: here they are never expanded, and what is put on the command
# line is quoted.  So `compgen -W` has no place here: it would run a node called "$(reboot)".

# _synod_options [COMMAND [FIRST_ARGUMENT]]: the global options, and those of the command or subcommand.
_synod_options()
{
	{
		synod --help
		[[ ! ${1-} ]] || synod "$1" --help -- "${2-}"
	} 2>/dev/null | grep -oE '^  (-[a-z],|   ) --[a-z-]+' | grep -oE -- '-(-[a-z-]+|[a-z])\b'
}

_synod_commands()
{
	synod --help 2>/dev/null | sed -n '/^commands:/,/^$/s/^  \([a-z]*\) .*/\1/p'
}

_synod_subcommands()
{
	synod help -- "$command" 2>/dev/null | sed -n '/^subcommands:/,/^$/s/^  \([a-z][a-z]*\) .*/\1/p'
}

# Take the command line apart as the shell would, up to the cursor: the words before it go to words[],
# the one at the cursor to $typed, and the quote that is open there to $quote.  Of all expansions only
# those of variables are done; it fails when a word could only be known by running something.
_synod_split()
{
	local line="${COMP_LINE:0:COMP_POINT}" name='^([A-Za-z_][A-Za-z_0-9]*|\{[A-Za-z_][A-Za-z_0-9]*\})'
	local letter next i in_word=""

	words=() typed="" quote=""
	for ((i = 0; i < ${#line}; i++)); do
		letter="${line:i:1}" next="${line:i+1:1}"
		case "$quote$letter" in
		"''" | '""') quote="" ;;
		"'"?) typed+="$letter" ;;
		"'" | '"') quote="$letter" in_word=yes ;;
		'$' | '"$')
			[[ "${line:i+1}" =~ $name ]] || return
			next="${BASH_REMATCH[1]}" in_word=yes
			((i += ${#next}))
			next="${next#\{}"
			next="${next%\}}"
			typed+="${!next}"
			;;
		'`' | '"`') return 1 ;;
		\\ | '"\')
			if [[ $quote && $next != [\$\`\"\\] ]]; then
				typed+="$letter"
			else
				typed+="$next" in_word=yes
				((i++))
			fi
			;;
		'"'?) typed+="$letter" ;;
		[[:space:]] | [\;\|\&\<\>\(])
			[[ ! $in_word ]] || words+=("$typed")
			typed="" in_word=""
			[[ $letter != [\<\>] ]] || words+=("$letter")
			[[ $letter != [\;\|\&\(] ]] || words=()
			;;
		*) typed+="$letter" in_word=yes ;;
		esac
	done
}

# Of the lines on standard input, with $below in front, those that go on from what was typed: a "=" and
# what is still missing, quoted as the open quote demands.
_synod_match()
{
	typed="$typed" quote="$quote" below="$below" awk '
		function quoted(rest) {
			if (quote == "\047") {
				gsub(/\047/, "\047\\\047\047", rest)
			} else if (quote == "\"") {
				gsub(/[$`"\\]/, "\\\\&", rest)
				gsub(/!/, "\"\047!\047\"", rest)
			} else {
				gsub(/[][ !"#$&\047()*;<>?\\^`{|}~]/, "\\\\&", rest)
			}
			return rest
		}
		BEGIN {
			typed = ENVIRON["typed"]
			quote = ENVIRON["quote"]
		}
		{
			word = ENVIRON["below"] $0
			if (substr(word, 1, length(typed)) != typed)
				next
			rest = quoted(substr(word, length(typed) + 1))
			print "=" rest
			if (!count++)
				common = rest
			while (substr(rest, 1, length(common)) != common)
				common = substr(common, 1, length(common) - 1)
		}
		END {
			# What all have in common is inserted: it must not end with half an escape.
			if (count > 1 && quote != "\047" && match(common, /\\+$/) && RLENGTH % 2)
				print "=" substr(common, 1, length(common) - 1)
		}'
}

# _synod_offer COMMAND...: offer the lines that it prints.
_synod_offer()
{
	local rest

	while IFS= read -r rest; do
		[[ $rest != =* ]] || COMPREPLY+=("$text${rest#=}")
	done <<<"$("$@" 2>/dev/null | _synod_match)"
	[[ ${#COMPREPLY[@]} == 1 ]] || return 0
	# readline would close a quote too, but not behind a word that ends with one.
	if [[ $quote ]]; then
		COMPREPLY[0]+="$quote"
	elif [[ ! $below && ${COMPREPLY[0]} != *[:/] ]]; then
		COMPREPLY[0]+=" "
	fi
}

_synod_words()
{
	_synod_offer printf '%s\n' "$@"
}

_synod_services()
{
	"${synod[@]}" ls /services | sed '/^@nodes$/d'
}

_synod_paths()
{
	local parent="${typed%/*}" below

	below="$parent/"
	if [[ ! $typed ]]; then
		COMPREPLY=("$text/")
	elif [[ $typed == /* ]]; then
		_synod_offer "${synod[@]}" ls -- "${parent:-/}"
		# The path is complete: continue with its children.
		if [[ ${#COMPREPLY[@]} == 1 && ${COMPREPLY[0]} == "$text$quote" &&
			"$("${synod[@]}" ls -n 1 -- "$typed" 2>/dev/null)" ]]; then
			COMPREPLY=("$text/")
		fi
	fi
}

_synod_list_files()
{
	local start="$typed" found

	[[ $start != [~]/* ]] || start="$HOME/${start:2}"
	set +f
	shopt -u failglob
	for found in "$start"*; do
		[[ -e $found || -L $found ]] || continue
		[[ $found != *$'\n'* ]] || continue
		[[ ! -d $found ]] || found+=/
		printf '%s\n' "$typed${found#"$start"}"
	done
}

_synod_files()
{
	_synod_offer _synod_list_files
}

# Test whether an option takes an argument.  With --help, the command does not run.
_synod_takes()
{
	[[ $1 == [\<\>] || $(synod --help ${command:+"$command"} "$1" 2>&1) == *"requires an argument"* ]]
}

# Complete the argument of an option.
_synod_value()
{
	case "$1" in
	--color) _synod_words auto always never ;;
	--moves) _synod_words off named any ;;
	--consistency) _synod_words linearizable local ;;
	--health) _synod_words passing warning starting critical draining any ;;
	--initial-status) _synod_words passing warning critical ;;
	--pick) _synod_words two-choices round-robin random weighted least hash: ;;
	--service) _synod_offer _synod_services ;;
	--guard | --prefix) _synod_paths ;;
	--load) _synod_words idle wide hot delete large storm sessions ;;
	--check)
		if [[ $command == bench ]]; then
			_synod_files
		elif [[ $command == service ]]; then
			_synod_words http:// tcp: grpc: ttl: external
		else
			_synod_words http:// tcp: cmd:
		fi
		;;
	-f | --file | --history | --record | --credentials | --dir | \< | \>) _synod_files ;;
	esac
}

# Complete the command line that `synod lock` and similar commands run.
_synod_other_command()
{
	if [[ $1 == 0 && $typed != */* ]]; then
		_synod_offer compgen -c -- "$typed"
	else
		_synod_files
	fi
}

_synod_argument()
{
	case "$command $1" in
	" 0" | "help 0") _synod_offer _synod_commands ;;
	"init 0") _synod_files ;;
	"cert 1") if [[ ${arguments[0]} == rotate ]]; then _synod_words start switch finish cancel; else _synod_files; fi ;;
	"completion 0") _synod_words bash zsh fish ;;
	"role 1") [[ ${arguments[0]} != preset ]] || _synod_words service prometheus dns ;;
	"acl 1") [[ ${arguments[0]} == digest ]] || _synod_paths ;;
	"settings 1") _synod_words container_linger_ms leader_site ;;
	"host 1") [[ ${arguments[0]} == list || ${arguments[0]} == ls ]] || _synod_offer "${synod[@]}" ls /services/@nodes ;;
	"resolve 0" | "register 0" | "service 1") _synod_offer _synod_services ;;
	"service 2")
		[[ ${arguments[0]} == add || ${arguments[0]} == brake ]] ||
			_synod_offer "${synod[@]}" ls -- "/services/${arguments[1]}"
		;;
	"service 3") [[ ${arguments[0]} != report ]] || _synod_words passing warning critical ;;
	"txn 0" | "backup 0" | "import 0" | "restore 0" | "export 1") _synod_files ;;
	"import 1" | "restore 1" | "export 0" | "quota 1" | "queue 1" | "counter 1" | "versions 1") _synod_paths ;;
	"follow "*) _synod_paths ;;
	"status 0" | "top 0" | "doctor 0" | "version 0" | "services 0" | "run 0") ;;
	*" 0") if [[ $typed != /* && $(_synod_subcommands) ]]; then _synod_offer _synod_subcommands; else _synod_paths; fi ;;
	esac
}

_synod()
{
	local text="$2" words typed quote below="" command="" arguments word i
	local synod

	COMPREPLY=() arguments=()
	synod=(synod --timeout 1)
	_synod_split || return 0
	for ((i = 1; i < ${#words[@]}; i++)); do
		word="${words[i]}"
		case "$word" in
		--)
			_synod_other_command $((${#words[@]} - i - 1))
			return
			;;
		-e?* | --endpoints=*) synod+=("$word") ;;
		-* | \< | \>)
			_synod_takes "$word" || continue
			if ((++i == ${#words[@]})); then
				_synod_value "$word"
				return
			fi
			[[ $word != -e && $word != --endpoints ]] || synod+=(-e "${words[i]}")
			;;
		*)
			if [[ $command ]]; then
				arguments+=("$word")
			else
				command="$word"
			fi
			;;
		esac
	done
	case "$typed" in
	--*=*)
		word="${typed%%=*}" typed="${typed#*=}"
		_synod_value "$word"
		;;
	-*) _synod_offer _synod_options "$command" "${arguments[0]-}" ;;
	*) _synod_argument ${#arguments[@]} ;;
	esac
}

complete -o nospace -F _synod synod
