using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;

namespace DEngine.DependencyInjection;

/// <summary>
/// The providers behind a configuration, from the earliest to the latest. .NET merges lists by index, so only the providers can tell who wrote which element.
/// A layer is a position in that order, and -1 stands for an unknown provider.
/// </summary>
internal sealed class ConfigurationLayers
{
    private readonly List<(IConfigurationProvider Provider, string Prefix)> _layers = [];

    /// <param name="configuration">A whole configuration, or a section of one.</param>
    /// <param name="application">The configuration to examine if the section does not reveal its own.</param>
    public ConfigurationLayers(IConfiguration configuration, IConfiguration? application = null)
    {
        if ((RootOf(configuration) ?? application as IConfigurationRoot) is { } root) Add(root, prefix: "");
    }

    /// <summary>Returns the layer that supplies the section's value.</summary>
    public int Of(IConfigurationSection section) =>
        _layers.FindLastIndex(layer => layer.Provider.TryGet(layer.Prefix + section.Path, out string? value) && value == section.Value);

    /// <summary>Returns the value that one layer has for a setting, even if a later layer overrides it.</summary>
    public string? ValueIn(int layer, string path) =>
        IsKnown(layer) && _layers[layer].Provider.TryGet(_layers[layer].Prefix + path, out string? value) ? value : null;

    /// <summary>Returns the latest layer that gives a list its first element, not counting the layers that override single elements.</summary>
    public int LastLayerWithFirstElement(IConfigurationSection list) => _layers.FindLastIndex(layer =>
        !OverridesElements(layer.Provider) && layer.Provider.TryGet($"{layer.Prefix}{list.Path}:0", out string? first) && !string.IsNullOrEmpty(first));

    /// <summary>Returns whether a layer holds environment variables or command-line arguments, which people use to change single elements of a list.</summary>
    public bool OverridesElements(int layer) => IsKnown(layer) && OverridesElements(_layers[layer].Provider);

    public string NameOf(int layer) => !IsKnown(layer) ? "an unknown source" : _layers[layer].Provider.ToString() ?? "an unnamed source";

    public IEnumerable<string> ChildKeys(int layer, string? parent)
    {
        (IConfigurationProvider provider, string prefix) = _layers[layer];
        return provider.GetChildKeys([], parent is null && prefix.Length == 0 ? null : (prefix + parent).TrimEnd(':'));
    }

    /// <summary>The providers are recognized by name, so that this package does not depend on theirs.</summary>
    private static bool OverridesElements(IConfigurationProvider provider) =>
        provider.GetType().Name is "EnvironmentVariablesConfigurationProvider" or "CommandLineConfigurationProvider";

    private static IConfigurationRoot? RootOf(IConfiguration configuration)
    {
        try
        {
            return configuration is ConfigurationSection section ? RootField(section) : configuration as IConfigurationRoot;
        }
        catch (MissingFieldException)
        {
            return null;
        }
    }

    /// <summary>
    /// Accesses a section's private root field. No public member leads from a section to its root, and the root may differ from the configuration in the
    /// container.
    /// </summary>
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_root")]
    private static extern ref IConfigurationRoot RootField(ConfigurationSection section);

    private bool IsKnown(int layer) => layer >= 0 && layer < _layers.Count;

    private void Add(IConfigurationRoot root, string prefix)
    {
        foreach (IConfigurationProvider provider in root.Providers)
        {
            if (provider is ChainedConfigurationProvider { Configuration: var chained } && RootOf(chained) is { } inner)
                Add(inner, chained is IConfigurationSection section ? $"{section.Path}:{prefix}" : prefix);
            else
                _layers.Add((provider, prefix));
        }
    }
}
