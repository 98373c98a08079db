using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Identity;

/// <summary>The node that a data directory belongs to.</summary>
/// <param name="Cluster">The cluster's name, at most <see cref="ClusterBytesMax"/> bytes in UTF-8.</param>
/// <param name="Node">The node's ID in that cluster.</param>
internal readonly record struct DirectoryOwner(string Cluster, NodeId Node)
{
    /// <summary>The maximum length of <see cref="Cluster"/>, in UTF-8 bytes.</summary>
    public const int ClusterBytesMax = 255;

    public override string ToString() => $"node {Node.Value} of cluster \"{Cluster}\"";
}
