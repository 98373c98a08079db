using System.Globalization;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Core.Persistence;
using DEngine.Directories;
using DEngine.Storage.Backups.Salvaging;
using DEngine.Storage.Disk;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace DEngine.DependencyInjection;

/// <summary>Does the work of <c>dengine recover</c> inside an application, whose code can read the files of its durable state machines.</summary>
internal sealed class RecoveryCommand(IServiceProvider provider, TextWriter output, TextWriter error)
{
    private const string Name = "dengine-recover", YesOption = "--yes", SalvageOption = "--salvage";

    private const int Succeeded = 0, Incomplete = 1, Failed = 2;

    /// <returns>The exit code, or null if the arguments do not contain the command.</returns>
    public int? Run(string[] args)
    {
        int position = Array.IndexOf(args, Name);
        if (position < 0) return null;

        // The options come last, because the host's configuration takes the argument after an option as its value.
        string[] options = args[(position + 1)..];
        if (options.Except([YesOption, SalvageOption]).FirstOrDefault() is { } unknown)
            return Fail($"{Name} has no option {unknown}. Its options are {YesOption} and {SalvageOption}. Put the application's arguments before it.");
        if (!options.Contains(YesOption))
            return Fail($"{Name} discards every write that this node does not have. Stop all nodes, choose the one with the longest log, and run "
                + $"{Name} {YesOption} on that node only.");

        try
        {
            return Recover(options.Contains(SalvageOption) ? new Salvage() : null);
        }
        catch (IOException full) when (full is DiskFullException || RealDisk.IsFull(full))
        {
            return Fail($"The recovery ran out of disk space, and no data is lost. Free three times the size of the data directory, and run {Name} again. "
                + full.Message);
        }
        catch (Exception failure) when (
            failure is IOException or UnauthorizedAccessException or InvalidDataException or ConfigurationException or OptionsValidationException)
        {
            return Fail(failure.Message);
        }
    }

    private int Recover(Salvage? salvage)
    {
        EngineHost host = provider.GetService<EngineHost>() ?? throw new InvalidOperationException("The host has no DEngine node. Call AddDEngine.");
        ConfigurationResult configuration = ConfigurationLoader.Check(provider.GetRequiredService<IOptions<DEngineOptions>>().Value);
        ClusterOptions cluster = (configuration.Options ?? throw new ConfigurationException(configuration.Mistakes)).Cluster;
        if (cluster.InitialCluster.Count > 1)
            return Fail($"{Name} creates a new cluster, which must start with only node {cluster.NodeId}. List only that node in initial_cluster "
                + "(InitialCluster), as a voter. Nothing was changed.");

        string path = Path.GetFullPath(Path.Combine(cluster.DbRootDir, cluster.NodeId.ToString(CultureInfo.InvariantCulture)));
        if (!Directory.Exists(path)) return Fail($"The directory {path} does not exist, so there is nothing to recover.");

        using var directory = new OfflineDirectory(path);
        var services = new EngineServices { StateMachines = host.StateMachines() };
        (long last, string missing, string? warning) = OfflineBackups.Recover(directory, rootPassword: null, services, salvage);
        output.WriteLine($"{path} now contains a new cluster with everything up to entry {last}. The old files are kept in {directory.KeptPath}. "
            + "Start the node. Then join the other nodes as learners, with empty data directories.");
        if (warning is not null) error.WriteLine($"Warning: {warning}.");

        List<string> losses = SalvageWarnings.Of(missing, salvage?.Keys ?? new LostKeys());
        if (losses.Count == 0) return Succeeded;
        error.WriteLine("The recovered data may be incomplete:");
        losses.ForEach(error.WriteLine);
        return Incomplete;
    }

    private int Fail(string message)
    {
        error.WriteLine(message);
        return Failed;
    }
}
