using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace DEngine.DependencyInjection;

/// <summary>Where a client's options come from.</summary>
/// <param name="Read">
/// Reads the options, and logs how it chose the endpoints. It throws an <see cref="OptionsValidationException"/> that lists all errors.
/// </param>
/// <param name="Reloaded">The configuration whose reload causes the options to be read again, or null if they are never reloaded.</param>
internal sealed record ClientSource(Func<ILogger, DEngineClientOptions> Read, IConfiguration? Reloaded = null)
{
    /// <param name="configuration">A connection string, or a section whose children are options.</param>
    public static ClientSource Of(IConfiguration configuration) => new(
        log =>
        {
            ClientSettingsReader reader = new(configuration);
            reader.AddSection(configuration);
            return reader.Finish((configuration as IConfigurationSection)?.Path ?? "configuration", log);
        },
        configuration);
}
