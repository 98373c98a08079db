using System.Globalization;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Server.Running;

namespace DEngine.Server.CommandLine.Directories;

/// <summary>The data directory of a node, for commands that work on it while the node does not run.</summary>
internal static class DataDirectory
{
    /// <summary>Where a configuration says that it is.</summary>
    /// <exception cref="CommandFailedException">The configuration cannot be used, or says that nothing is stored; mistakes have been written.</exception>
    public static string Of(string config, Terminal terminal) => Of(ClusterOf(config, terminal));

    public static string Of(ClusterOptions cluster) => Path.Combine(cluster.DbRootDir, cluster.NodeId.ToString(CultureInfo.InvariantCulture));

    /// <summary>What a configuration says of the node and its cluster.</summary>
    /// <inheritdoc cref="Of(string, Terminal)"/>
    public static ClusterOptions ClusterOf(string config, Terminal terminal)
    {
        (ConfigurationResult? result, IReadOnlyList<string> mistakes) = StartSettings.Load(config, [], ReadingPurpose.Offline);
        foreach (string mistake in mistakes)
            terminal.Error.WriteLine(mistake);
        if (mistakes.Count > 0 || result?.Options is not { } options)
            throw new CommandFailedException(ExitCode.WrongUse, $"the configuration {config} cannot be used, so nothing was done");
        if (options.Storage.Log == LogStorageKind.Memory)
            throw new CommandFailedException(ExitCode.WrongUse, $"{config} sets storage.log = \"memory\", so the node stores nothing on disk");
        return options.Cluster;
    }
}
