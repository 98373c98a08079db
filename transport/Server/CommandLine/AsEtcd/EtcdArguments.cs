using DEngine.Configuration.Loading;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.AsEtcd;

/// <summary>The flags that were given, on the command line in Go's syntax or as ETCD_* variables, and their errors.</summary>
internal sealed class EtcdArguments
{
    private const string VariablePrefix = "ETCD_";

    /// <summary>The given flags, by name. The source is the flag or variable as it was written.</summary>
    private readonly Dictionary<string, (EtcdFlag Flag, string Source, string Value)> _given = [];

    private readonly List<string> _errors = [];
    private readonly List<string> _unknownVariables = [];

    /// <param name="words">The command line. A flag there overrides its environment variable, and a repeated flag uses its last value.</param>
    /// <param name="variables">The environment.</param>
    public EtcdArguments(IReadOnlyList<string> words, IEnumerable<KeyValuePair<string, string>> variables)
    {
        foreach ((string name, string value) in variables.OrderBy(variable => variable.Key, StringComparer.Ordinal))
        {
            if (name.StartsWith(VariablePrefix, StringComparison.Ordinal) && value.Length > 0) ReadVariable(name, value);
        }

        ReadWords(new Queue<string>(words));
        foreach ((EtcdFlag flag, string source, string value) in _given.Values)
        {
            if (flag.Treatment == FlagTreatment.Refused && value.Length > 0 && value != flag.Neutral) _errors.Add($"{source} is not supported. {flag.Note}");
        }
    }

    /// <summary>The errors, one line each.</summary>
    public IReadOnlyList<string> Errors => _errors;

    /// <summary>
    /// The ETCD_* variables that match no flag. As in etcd, they are not errors, because scripts and Kubernetes services set variables such as ETCD_PORT for
    /// other programs.
    /// </summary>
    public IReadOnlyList<string> UnknownVariables => _unknownVariables;

    /// <summary>Gets the value of a flag, or null if it is not given or is empty. The value of a switch is "true" or "false".</summary>
    public string? this[string name] => _given.TryGetValue(Known(name), out var given) && given.Value.Length > 0 ? given.Value : null;

    public bool IsOn(string name) => this[name] == "true";

    /// <summary>Returns the flag or variable as it was written.</summary>
    public string SourceOf(string name) => _given.TryGetValue(Known(name), out var given) ? given.Source : $"--{name}";

    public void Report(string name, string allowed) => _errors.Add($"{SourceOf(name)}: found {ScreenText.Quote(this[name] ?? "")}, allowed: {allowed}");

    public void Report(string error) => _errors.Add(error);

    private static string Known(string name) =>
        EtcdFlags.Find(name)?.Name ?? throw new ArgumentOutOfRangeException(nameof(name), name, "The table has no such flag.");

    private void ReadVariable(string name, string value)
    {
        // Ignore ETCD_VERSION, which scripts use to name the release that they want.
        if (EtcdFlags.Find(name[VariablePrefix.Length..].Replace('_', '-').ToLowerInvariant()) is { Name: not ("version" or "help") } flag)
            Set(flag, name, value);
        else _unknownVariables.Add(name);
    }

    private void ReadWords(Queue<string> words)
    {
        while (words.TryDequeue(out string? word))
        {
            if (word is not ['-', _, ..])
            {
                _errors.Add($"{ScreenText.Quote(word)} is not a flag. etcd's subcommands are not supported, and a Boolean flag takes its value after =, "
                    + "as in --debug=false");
                return;
            }

            string[] parts = word[(word[1] == '-' ? 2 : 1)..].Split('=', 2);
            string source = $"--{parts[0]}";
            if (EtcdFlags.Find(parts[0] == "h" ? "help" : parts[0]) is not { } flag)
            {
                // The next word may be its value.
                if (parts.Length == 1 && words.TryPeek(out string? next) && !next.StartsWith('-')) _ = words.Dequeue();
                string nearest = NearestName.Of(parts[0], EtcdFlags.All.Select(known => known.Name));
                _errors.Add($"{ScreenText.Quote(source)} is not a known etcd flag. The closest match is --{nearest}, and --help lists the supported flags");
            }
            else if ((parts is [_, var value] ? value : flag.IsSwitch ? "true" : words.TryDequeue(out string? next) ? next : null) is { } given)
            {
                Set(flag, source, given);
            }
            else
            {
                _errors.Add($"{source} needs a value");
            }
        }
    }

    private void Set(EtcdFlag flag, string source, string value)
    {
        string? plain = !flag.IsSwitch ? value : value switch
        {
            "1" or "t" or "T" or "true" or "TRUE" or "True" => "true",
            "0" or "f" or "F" or "false" or "FALSE" or "False" => "false",
            _ => null,
        };
        if (plain is null) _errors.Add($"{source}: found {ScreenText.Quote(value)}, allowed: true or false");
        else _given[flag.Name] = (flag, source, plain);
    }
}
