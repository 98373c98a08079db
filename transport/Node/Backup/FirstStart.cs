using DEngine.Configuration;
using DEngine.Core.Recovery;
using DEngine.Storage.Directories;
using DEngine.Storage.Disk;

namespace DEngine.Directories;

/// <summary>
/// Describes the startup of a node that is about to form a new cluster. Any other node has either been a member before, or must join the existing members with
/// an empty directory.
/// </summary>
/// <param name="DateMs">The date of the backup that the node was restored from, or 0 if the node starts empty or the backup has no date.</param>
/// <param name="Revision">The revision of that backup, or 0 if the node starts empty.</param>
internal readonly record struct FirstStart(long DateMs, long Revision)
{
    public static FirstStart Empty => default;

    /// <summary>Checks, without opening the data directory, whether the node would form a new cluster from an empty directory.</summary>
    /// <returns>The reason why it would not, or null if it would.</returns>
    public static string? FindReasonNotToFormCluster(ClusterOptions cluster, string directory) =>
        !cluster.Bootstrap ? "cluster.bootstrap is false, so the cluster already exists"
        : !IsFounder(cluster) ? $"node {cluster.NodeId} is a learner or a witness, and starts empty"
        : HasData(directory) ? $"{directory} already contains data" : null;

    /// <summary>Determines from the recovered state whether this startup forms a new cluster.</summary>
    /// <returns>The first start, or null if this startup does not form a new cluster.</returns>
    public static FirstStart? Of(ClusterOptions cluster, NodeRecovery found)
    {
        // The first leader needs every voter's vote. So a node that has seen a term may belong to a cluster that has formed meanwhile.
        if (!IsFounder(cluster) || found.Members is not null || found.HardState.Term > found.Snapshot.Last.Term) return null;
        if (found.Restore is { } backup) return new FirstStart(backup.Digest.DateMs, found.Snapshot.Last.Index);
        return cluster.Bootstrap ? Empty : null;
    }

    private static bool IsFounder(ClusterOptions cluster) =>
        cluster.InitialCluster.Any(member => member.Id == cluster.NodeId && member is { Role: not MemberRole.Learner, Witness: false });

    /// <summary>Returns whether the directory contains a node's data. Files that an interrupted restore left behind do not count.</summary>
    private static bool HasData(string directory)
    {
        if (!Directory.Exists(directory)) return false;
        using ReadOnlyDisk disk = new(directory);
        return DirectoryChange.FindUnfinished(disk) != ChangeKind.Restore && disk.List().Any(NodeFiles.Includes);
    }
}
