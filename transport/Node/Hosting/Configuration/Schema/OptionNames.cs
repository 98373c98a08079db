using DEngine.Configuration.Loading;

namespace DEngine.Configuration.Schema;

/// <summary>Says names of fields as the properties that an application fills: <c>cluster.node_id</c> is <c>Cluster.NodeId</c> there.</summary>
internal static class OptionNames
{
    /// <summary>Longer names first: one may begin with another.</summary>
    private static readonly (string Path, string Option)[] Names =
    [
        .. ConfigurationSchema.Fields.Select(field => (field.Path, field.Option)).OrderByDescending(name => name.Path.Length),
        .. ConfigurationSchema.MemberFields.Select(field => ($"].{field.Path}", $"].{field.Option}")),
        .. ConfigurationSchema.BatchFields.Select(field => (field.Path, field.Option)),
    ];

    /// <summary>The mistake, with the names that options have in code.</summary>
    public static ConfigurationMistake Translate(ConfigurationMistake mistake) =>
        mistake with { Field = Translate(mistake.Field), Allowed = Translate(mistake.Allowed) };

    /// <summary>A name or path without what its spellings differ in: the letters' case, '_' and '-', and ':' for '.'.</summary>
    public static string Plain(string name) =>
        name.Replace("_", "", StringComparison.Ordinal).Replace("-", "", StringComparison.Ordinal).Replace(':', '.').ToUpperInvariant();

    public static string Translate(string text)
    {
        foreach ((string path, string option) in Names) text = text.Replace(path, option, StringComparison.Ordinal);
        return text;
    }
}
