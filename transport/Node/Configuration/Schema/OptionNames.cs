using DEngine.Configuration.Loading;

namespace DEngine.Configuration.Schema;

/// <summary>
/// Translates field paths into the names of the option properties that an application sets. For example, <c>cluster.node_id</c> becomes <c>Cluster.NodeId</c>.
/// </summary>
internal static class OptionNames
{
    /// <summary>Pairs of a field path and its property name. Longer top-level paths come first, because one path may be a prefix of another.</summary>
    private static readonly (string Path, string Option)[] Names =
    [
        .. ConfigurationSchema.Fields.Select(field => (field.Path, field.Option)).OrderByDescending(name => name.Path.Length),
        .. ConfigurationSchema.MemberFields.Select(field => ($"].{field.Path}", $"].{field.Option}")),
        .. ConfigurationSchema.BatchFields.Select(field => (field.Path, field.Option)),
    ];

    /// <summary>Returns the error with its field paths replaced by property names.</summary>
    public static ConfigurationMistake Translate(ConfigurationMistake error) =>
        error with { Field = Translate(error.Field), Allowed = Translate(error.Allowed) };

    /// <summary>
    /// Normalizes a name or path so that its different spellings compare equal: ignores case, removes '_' and '-', and replaces ':' with '.'.
    /// </summary>
    public static string Plain(string name) =>
        name.Replace("_", "", StringComparison.Ordinal).Replace("-", "", StringComparison.Ordinal).Replace(':', '.').ToUpperInvariant();

    public static string Translate(string text)
    {
        foreach ((string path, string option) in Names) text = text.Replace(path, option, StringComparison.Ordinal);
        return text;
    }
}
