using System.Collections;
using DEngine.Configuration.Loading;
using DEngine.Server.CommandLine.Shared;
using DEngine.Tls;

namespace DEngine.Server.Running;

/// <summary>
/// Loads the configuration for <c>dengine start</c> from the file, the environment and the arguments. A positional NAME=VALUE works like a shell assignment:
/// CONFIG_PATH, or an argument without =, names the file, and DENGINE__SECTION__FIELD or section.field overrides a field. This lets <c>pkill -f
/// CONFIG_PATH=config/n1</c> find a node by its configuration.
/// </summary>
internal static class StartSettings
{
    public const string PathVariable = "CONFIG_PATH";

    private const string FieldPrefix = "DENGINE__";

    /// <summary>Returns the configuration, and one line for each error.</summary>
    public static (ConfigurationResult? Result, IReadOnlyList<string> Mistakes) Load(
        string? configOption, IReadOnlyList<string> assignments, ReadingPurpose purpose = ReadingPurpose.Server)
    {
        List<string> errors = [];
        string? path = configOption;
        List<KeyValuePair<string, string>> overrides = [];
        foreach (string assignment in assignments)
        {
            int equals = assignment.IndexOf('=', StringComparison.Ordinal);
            string name = equals < 0 ? PathVariable : assignment[..equals];
            if (equals == 0)
                errors.Add($"{ScreenText.Quote(assignment)} has no name before the '=': use section.field=VALUE, without spaces");
            else if (equals < 0 && ClusterSecret.IsMistakenForPath(assignment))
                errors.Add("an argument looks like a secret: use cluster.secret=SECRET, or cluster.secret=\"OLD NEW\" with quotes");
            else if (name == PathVariable && path is not null)
                errors.Add($"{ScreenText.Quote(assignment)} specifies a second configuration file in addition to {ScreenText.Quote(path)}: "
                    + "specify only one file, and override settings with section.field=VALUE");
            else if (name == PathVariable)
                path = assignment[(equals + 1)..];
            else
                overrides.Add(new(FieldOf(name), assignment[(equals + 1)..]));
        }

        path ??= Environment.GetEnvironmentVariable(PathVariable);
        if (path is null)
            errors.Add($"no configuration file was specified: run 'dengine {(purpose == ReadingPurpose.Check ? "check" : "start")} FILE', "
                + "or use --config FILE or CONFIG_PATH=FILE");
        if (errors.Count > 0)
            return (null, errors);

        ConfigurationResult result = ConfigurationLoader.Load(path!, EnvironmentVariables(), overrides, purpose);
        return (result, [.. result.Mistakes.Select(m => m.ToString())]);
    }

    private static string FieldOf(string name) => name.StartsWith(FieldPrefix, StringComparison.OrdinalIgnoreCase)
        ? name[FieldPrefix.Length..].Replace("__", ".", StringComparison.Ordinal).ToLowerInvariant()
        : name;

    private static Dictionary<string, string> EnvironmentVariables()
    {
        Dictionary<string, string> variables = new(StringComparer.Ordinal);
        foreach (DictionaryEntry variable in Environment.GetEnvironmentVariables())
            variables[(string)variable.Key] = (string?)variable.Value ?? "";
        return variables;
    }
}
