namespace DEngine.Core.Identity;

/// <summary>
/// The status of a node's data directory in the cluster, as far as the node knows (Z4). With any status other than <see cref="Member"/>, the node does not
/// campaign, is not counted by nodes that know its status, and serves only eventual reads. With <see cref="Abandoned"/>, it serves no reads at all. The process
/// keeps running.
/// </summary>
internal enum DirectoryStatus : byte
{
    /// <summary>No problem with the data directory is known. It may be a member's, or belong to a cluster that does not know it yet.</summary>
    Member = 0,

    /// <summary>The members know this node by another data directory, because this one was wiped, swapped or copied.</summary>
    Replaced = 1,

    /// <summary>
    /// The data directory is a stale copy of the member's directory, or a clone of it. Another incarnation of the directory has sent messages that this copy
    /// does not know about.
    /// </summary>
    OlderImage = 2,

    /// <summary>The cluster has accepted the loss of the data in this directory.</summary>
    Abandoned = 3,

    /// <summary>The node has been removed from the cluster's membership.</summary>
    Removed = 4,

    /// <summary>
    /// The node has formed a cluster by itself, and a majority of the nodes that its configuration file lists belong to another cluster (Z6).
    /// </summary>
    OtherCluster = 5,
}
