using System.Globalization;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Server.Running;

namespace DEngine.Server.CommandLine.Directories;

/// <summary>Locates a node's data directory, for commands that work on it while the node is stopped.</summary>
internal static class DataDirectory
{
    /// <summary>Returns the path of the data directory that a configuration file specifies.</summary>
    /// <exception cref="CommandFailedException">
    /// The configuration is invalid, or the node stores nothing on disk. Any configuration errors have been written to the terminal.
    /// </exception>
    public static string Of(string config, Terminal terminal) => Of(ClusterOf(config, terminal));

    public static string Of(ClusterOptions cluster) => Path.Combine(cluster.DbRootDir, cluster.NodeId.ToString(CultureInfo.InvariantCulture));

    /// <summary>Reads the options of the node and its cluster from a configuration file.</summary>
    /// <inheritdoc cref="Of(string, Terminal)"/>
    public static ClusterOptions ClusterOf(string config, Terminal terminal)
    {
        (ConfigurationResult? result, IReadOnlyList<string> errors) = StartSettings.Load(config, [], ReadingPurpose.Offline);
        foreach (string error in errors)
            terminal.Error.WriteLine(error);
        if (errors.Count > 0 || result?.Options is not { } options)
            throw new CommandFailedException(ExitCode.UsageError, $"the configuration {config} cannot be used, so nothing was done");
        if (options.Storage.Log == LogStorageKind.Memory)
            throw new CommandFailedException(ExitCode.UsageError, $"{config} sets storage.log = \"memory\", so the node stores nothing on disk");
        return options.Cluster;
    }
}
