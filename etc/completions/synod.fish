# Completion of synod(1), for fish 3.1 and later.  Commands and options come from `synod --help`
# itself, paths and services from the ensemble (within a second, or not at all).
#
# Node names are untrusted: they are only ever printed, and fish quotes what it puts on
# the command line.

function __synod_commands
    synod --help 2>/dev/null | sed -n '/^commands:/,/^$/s/^  \([a-z]*\)  *\(.*\)$/\1\t\2/p'
end

function __synod_options # __synod_options [COMMAND [ARGUMENT...]]
    begin
        synod --help
        set -q argv[1]; and synod $argv[1] --help -- $argv[2]
    end 2>/dev/null |
        awk '{ printf "%s%s", sub(/^        +/, " ") ? "" : "\n", $0 } END { print "" }' |
        sed -n 's/^ *\(-[a-z0-9], \)\{0,1\} *\(--[a-z-]*\)\( [^ ]*\)\{0,1\}  *\(.*\)$/\2\t\4/p'
end

function __synod_words
    printf '%s\n' $argv
end

function __synod_paths # __synod_paths TYPED SYNOD...
    set -l typed $argv[1]
    set -l synod $argv[2..-1]
    if not string match -q -- '/*' $typed
        echo /
        return
    end
    set -l parent (string replace -r -- '/[^/]*$' '' $typed)
    set -l root $parent
    test -n "$root"; or set root /
    for name in ($synod ls -- $root 2>/dev/null)
        printf '%s\n' "$parent/$name"
        # The path is complete: also offer its children.
        if test "$parent/$name" = "$typed"; and count ($synod ls -n 1 -- $typed 2>/dev/null) >/dev/null
            printf '%s\n' "$typed/"
        end
    end
end

function __synod_services
    $argv ls -- /services 2>/dev/null | string match -v @nodes
end

# Complete the argument of an option.
function __synod_value # __synod_value OPTION COMMAND TYPED SYNOD...
    switch $argv[1]
        case --color
            __synod_words auto always never
        case --moves
            __synod_words off named any
        case --consistency
            __synod_words linearizable local
        case --health
            __synod_words passing warning starting critical draining any
        case --initial-status
            __synod_words passing warning critical
        case --pick
            __synod_words two-choices round-robin random weighted least hash:
        case --service
            __synod_services $argv[4..-1]
        case --guard --prefix
            __synod_paths $argv[3..-1]
        case --load
            __synod_words idle wide hot delete large storm sessions
        case --check
            if test "$argv[2]" = bench
                __fish_complete_path $argv[3]
            else if test "$argv[2]" = service
                __synod_words http:// tcp: grpc: ttl: external
            else
                __synod_words http:// tcp: cmd:
            end
        case -f --file --history --record --credentials --dir
            __fish_complete_path $argv[3]
    end
end

function __synod_argument # __synod_argument COMMAND COUNT FIRST SECOND TYPED SYNOD...
    set -l synod $argv[6..-1]
    switch "$argv[1] $argv[2]"
        case ' 0' 'help 0'
            __synod_commands
        case 'cert 1'
            test "$argv[3]" = rotate; and __synod_words start switch finish cancel; or __fish_complete_path $argv[5]
        case 'completion 0'
            __synod_words bash zsh fish
        case 'role 1'
            test "$argv[3]" != preset; or __synod_words service prometheus dns
        case 'acl 1'
            test "$argv[3]" = digest; or __synod_paths $argv[5..-1]
        case 'settings 1'
            __synod_words container_linger_ms leader_site
        case 'host 1'
            contains -- "$argv[3]" list ls; or $synod ls -- /services/@nodes 2>/dev/null
        case 'resolve 0' 'register 0' 'service 1'
            __synod_services $synod
        case 'service 2'
            contains -- "$argv[3]" add brake; or $synod ls -- "/services/$argv[4]" 2>/dev/null
        case 'service 3'
            test "$argv[3]" != report; or __synod_words passing warning critical
        case 'init 0' 'txn 0' 'backup 0' 'import 0' 'restore 0' 'export 1'
            __fish_complete_path $argv[5]
        case 'import 1' 'restore 1' 'export 0' 'quota 1' 'queue 1' 'counter 1' 'versions 1' 'follow *'
            __synod_paths $argv[5..-1]
        case 'status 0' 'top 0' 'doctor 0' 'version 0' 'services 0' 'run 0'
        case '* 0'
            set -l words (synod help -- $argv[1] 2>/dev/null | sed -n '/^subcommands:/,/^$/s/^  \([a-z][a-z]*\) .*/\1/p')
            if set -q words[1]; and not string match -q -- '/*' "$argv[5]"
                __synod_words $words
            else
                __synod_paths $argv[5..-1]
            end
    end
end

# Test whether an option takes an argument.  With --help, the command does not run.
function __synod_takes # __synod_takes OPTION [COMMAND]
    synod --help $argv[2] $argv[1] 2>&1 | string match -q -- '*requires an argument*'
end

# The word at the cursor as it is meant; a quote may still be open.
function __synod_typed
    set -l word (commandline -ct | string collect)
    for quote in '' \' '"'
        string unescape -- "$word$quote"; and return
    end
end

function __synod_complete
    set -l words (commandline -opc)
    set -l typed (__synod_typed)
    set -l synod synod --timeout 1
    set -l command
    set -l arguments
    set -l i 2
    while test $i -le (count $words)
        set -l word $words[$i]
        switch $word
            case --
                set -l rest (string escape -- $words[(math $i + 1)..-1])
                complete -C (string join ' ' -- $rest (commandline -ct))
                return
            case '-e?*' '--endpoints=*'
                set -a synod $word
            case '-*'
                if __synod_takes $word $command
                    set i (math $i + 1)
                    if test $i -gt (count $words)
                        __synod_value $word "$command" "$typed" $synod
                        return
                    end
                    contains -- $word -e --endpoints; and set -a synod -e $words[$i]
                end
            case '*'
                if set -q command[1]
                    set -a arguments $word
                else
                    set command $word
                end
        end
        set i (math $i + 1)
    end
    switch "$typed"
        case '--*=*'
            set -l parts (string split -m 1 = -- $typed)
            __synod_value $parts[1] "$command" "$parts[2]" $synod | string replace -r -- '^' "$parts[1]="
        case '-*'
            __synod_options $command $arguments
        case '*'
            __synod_argument "$command" (count $arguments) "$arguments[1]" "$arguments[2]" "$typed" $synod
    end
end

complete -c synod -f -a '(__synod_complete)'
