using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

namespace DEngine.DependencyInjection;

/// <summary>Where a client's options come from.</summary>
/// <param name="Read">Throws <see cref="OptionsValidationException"/> with all mistakes.</param>
/// <param name="Reloaded">They are read again when this is reloaded; null: never.</param>
internal sealed record ClientSource(Func<DEngineClientOptions> Read, IConfiguration? Reloaded = null)
{
    /// <param name="configuration">A connection string, or a section whose children are options.</param>
    public static ClientSource Of(IConfiguration configuration) => new(
        () =>
        {
            ConnectionString read = new();
            AddSection(read, configuration);
            return Finish(read, (configuration as IConfigurationSection)?.Path ?? "configuration");
        },
        configuration);

    public static DEngineClientOptions Finish(ConnectionString read, string place) =>
        read.TryFinish(place, out DEngineClientOptions? options, out IReadOnlyList<string> mistakes)
            ? options
            : throw new OptionsValidationException(Options.DefaultName, typeof(DEngineClientOptions), mistakes);

    public static void AddSection(ConnectionString read, IConfiguration configuration)
    {
        if (configuration is IConfigurationSection { Value: { } whole } section) read.Add(whole, section.Path);
        foreach (IConfigurationSection child in configuration.GetChildren())
        {
            if (!child.Key.Equals(nameof(DEngineClientOptions.Endpoints), StringComparison.OrdinalIgnoreCase))
            {
                if (child.Exists()) read.Set(child.Key, child.Value ?? "", child.Path);
                continue;
            }

            // One text, as a variable gives it, replaces the list of a file.
            foreach (IConfigurationSection endpoint in string.IsNullOrEmpty(child.Value) ? child.GetChildren() : [child])
                read.Add(endpoint.Value ?? "", endpoint.Path);
        }
    }
}
