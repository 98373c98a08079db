using DEngine.Configuration;
using DEngine.Server.CommandLine.Directories;
using DEngine.Storage.Directories;
using DEngine.Storage.Disk;

namespace DEngine.Server.CommandLine.Snapshots;

/// <summary>Whether a node is about to form a new cluster. Any other node must not be restored: it has data, or has to join its members with an empty directory.</summary>
internal static class FirstStart
{
    /// <returns>Null: it is.</returns>
    public static string? WhyNot(ClusterOptions cluster)
    {
        string directory = DataDirectory.Of(cluster);
        return !cluster.Bootstrap ? "cluster.bootstrap is false, so the cluster exists already"
            : !cluster.InitialCluster.Any(member => member.Id == cluster.NodeId && member is { Role: not MemberRole.Learner, Witness: false })
                ? $"node {cluster.NodeId} is a learner or a witness, and starts empty"
            : HasData(directory) ? $"{directory} has data already" : null;
    }

    /// <summary>What an interrupted restore has left is no data.</summary>
    private static bool HasData(string directory)
    {
        if (!Directory.Exists(directory)) return false;
        using ReadOnlyDisk disk = new(directory);
        return DirectoryChange.FindUnfinished(disk) != ChangeKind.Restore && disk.List().Any(NodeFiles.Includes);
    }
}
