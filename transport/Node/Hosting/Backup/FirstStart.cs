using DEngine.Configuration;
using DEngine.Core.Recovery;
using DEngine.Storage.Directories;
using DEngine.Storage.Disk;

namespace DEngine.Directories;

/// <summary>The start of a node that is about to form a new cluster. Any other node has been a member, or has to join its members with an empty directory.</summary>
/// <param name="DateMs">Of the backup that the node was restored from; 0: it begins empty, or the backup has no date.</param>
/// <param name="Revision">Of that backup; 0: it begins empty.</param>
internal readonly record struct FirstStart(long DateMs, long Revision)
{
    public static FirstStart Empty => default;

    /// <summary>Judges a data directory without opening it.</summary>
    /// <returns>Null: the node would form a new cluster from an empty directory.</returns>
    public static string? WhyNot(ClusterOptions cluster, string directory) =>
        !cluster.Bootstrap ? "cluster.bootstrap is false, so the cluster already exists"
        : !IsFounder(cluster) ? $"node {cluster.NodeId} is a learner or a witness, and starts empty"
        : HasData(directory) ? $"{directory} already contains data" : null;

    /// <summary>Judges what a start has read.</summary>
    /// <returns>Null: this is no first start.</returns>
    public static FirstStart? Of(ClusterOptions cluster, NodeRecovery found)
    {
        // The first leader needs every voter's vote. So a node that has seen a term may belong to a cluster that has formed meanwhile.
        if (!IsFounder(cluster) || found.Members is not null || found.HardState.Term > found.Snapshot.Last.Term) return null;
        if (found.Restore is { } backup) return new FirstStart(backup.Digest.DateMs, found.Snapshot.Last.Index);
        return cluster.Bootstrap ? Empty : null;
    }

    private static bool IsFounder(ClusterOptions cluster) =>
        cluster.InitialCluster.Any(member => member.Id == cluster.NodeId && member is { Role: not MemberRole.Learner, Witness: false });

    /// <summary>What an interrupted restore has left is no data.</summary>
    private static bool HasData(string directory)
    {
        if (!Directory.Exists(directory)) return false;
        using ReadOnlyDisk disk = new(directory);
        return DirectoryChange.FindUnfinished(disk) != ChangeKind.Restore && disk.List().Any(NodeFiles.Includes);
    }
}
