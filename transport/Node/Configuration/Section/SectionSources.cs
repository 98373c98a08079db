using System.Collections;
using DEngine.DependencyInjection;
using Microsoft.Extensions.Configuration;

namespace DEngine.Configuration.Section;

/// <summary>
/// Finds the source of a key. .NET lets a later source override an earlier one only under the same key; <c>NodeId</c> and <c>NODE_ID</c> are two keys.
/// </summary>
/// <param name="layers">The providers. If they are unknown, environment variables override the rest.</param>
internal sealed class SectionSources(ConfigurationLayers layers)
{
    private readonly DictionaryEntry[] _variables = [.. Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()];

    /// <summary>Returns the section's name, value and rank. A section that contains only other sections takes the source of its first value.</summary>
    public SectionSetting Describe(IConfigurationSection section)
    {
        IConfigurationSection leaf = section;
        while (leaf.Value is null && leaf.GetChildren().FirstOrDefault() is { } child) leaf = child;

        int rank = layers.Of(leaf);
        if (FindVariable(leaf) is { } variable)
            return new SectionSetting(variable[..AsVariable(section.Path).Length], section.Value ?? "", Math.Max(rank, 0));
        return new SectionSetting(rank < 0 ? section.Path : Spell(section.Path, rank), section.Value ?? "", rank);
    }

    /// <summary>The latest source that names the section without a value, as JSON providers before .NET 10 do for an empty array, or -1 if none does.</summary>
    public int RankOfEmptyList(IConfigurationSection section) => section.Value is null ? layers.Of(section) : -1;

    private string? FindVariable(IConfigurationSection leaf) => _variables
        .Where(variable => AsVariable(leaf.Path).Equals((string)variable.Key, StringComparison.OrdinalIgnoreCase) && (string?)variable.Value == leaf.Value)
        .Select(variable => (string)variable.Key)
        .FirstOrDefault();

    private static string AsVariable(string path) => path.Replace(":", "__", StringComparison.Ordinal);

    /// <summary>Returns the path as the given layer spells it. A merged path may take its casing from any source that shares a part of it.</summary>
    private string Spell(string path, int layer)
    {
        string? spelled = null;
        foreach (string part in path.Split(':'))
        {
            string own = layers.ChildKeys(layer, spelled).FirstOrDefault(key => key.Equals(part, StringComparison.OrdinalIgnoreCase)) ?? part;
            spelled = spelled is null ? own : $"{spelled}:{own}";
        }
        return spelled ?? path;
    }
}
