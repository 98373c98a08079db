using System.ComponentModel;

namespace DEngine.Core.Identity;

/// <summary>
/// What the directory that a node runs on is to the cluster, as far as the node knows (Z4). Anything but <see cref="Member"/> neither campaigns nor is counted
/// by a node that knows better, and serves no read but an eventual one, <see cref="Abandoned"/> not even that. The process goes on running.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum DirectoryStanding : byte
{
    /// <summary>Nothing is known against it: it may be a member's, or belong to a cluster that does not know it yet.</summary>
    Member = 0,

    /// <summary>The members know the node by another directory: this one was wiped, swapped or copied.</summary>
    Replaced = 1,

    /// <summary>An older image of the member's directory, or a copy of it: another life of it has said more than this one knows.</summary>
    OlderImage = 2,

    /// <summary>The cluster has accepted the loss of what this directory holds.</summary>
    Abandoned = 3,

    /// <summary>The node has been removed from the members.</summary>
    Removed = 4,

    /// <summary>The node has formed a cluster by itself, and a majority of the nodes that its configuration file lists are another one (Z6).</summary>
    OtherCluster = 5,
}
