using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Engine;
using Microsoft.Extensions.Options;

namespace DEngine.DependencyInjection;

/// <summary>Configures the options from a TOML configuration file.</summary>
internal sealed class ConfigurationFileSource(string path) : IConfigureOptions<DEngineOptions>
{
    /// <summary>The notices about the file that the operator should see. The list is empty until the file has been read.</summary>
    public IReadOnlyList<string> Notices { get; private set; } = [];

    /// <exception cref="ConfigurationException">The file has errors. The exception lists all of them, with their line numbers.</exception>
    public void Configure(DEngineOptions options)
    {
        ConfigurationResult file = NodeOpener.LoadForHost(path, options.Temporary);
        options.Take(file.Options ?? throw new ConfigurationException(file.Mistakes));
        Notices = file.Notices;
    }
}
