using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Engine;
using Microsoft.Extensions.Options;

namespace DEngine.DependencyInjection;

/// <summary>A configuration file as one more source of the options.</summary>
internal sealed class ConfigurationFileSource(string path) : IConfigureOptions<DEngineOptions>
{
    /// <summary>What the operator should know of the file; empty before it has been read.</summary>
    public IReadOnlyList<string> Notices { get; private set; } = [];

    /// <exception cref="ConfigurationException">Anything is wrong with it; all of it is listed, with its lines.</exception>
    public void Configure(DEngineOptions options)
    {
        ConfigurationResult file = NodeOpener.Load(path);
        options.Take(file.Options ?? throw new ConfigurationException(file.Mistakes));
        Notices = file.Notices;
    }
}
