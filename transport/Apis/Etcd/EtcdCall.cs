using DEngine.Engine;
using DEngine.Etcd.Rpc;
using DEngine.Network.Responses;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Store;
using Grpc.Core;
using LongResponse = DEngine.Server.Http.LongResponse;

namespace DEngine.Etcd;

/// <summary>The components that one etcd API call uses.</summary>
/// <param name="Parts">The node's components. They do not check permissions, which <see cref="Serving.AccessBinder"/> does.</param>
/// <param name="Client">The store client, which acts on behalf of the caller.</param>
/// <param name="Node">The node that serves the call.</param>
internal readonly record struct EtcdCall(NodeParts Parts, IKeyValueClient Client, EtcdNode Node)
{
    private NodeParts Parts { get; } = Parts;

    public ClusterView View => Parts.View;

    public NodeStore Keys => Parts.Store;

    public NodeAuthentication Authentication => Parts.Authentication;

    public MembershipAdmin Members => Parts.Members;

    public NodeBackups Backups => Parts.Backups;

    /// <inheritdoc cref="NodeStore.Jumps"/>
    public RevisionJumps Jumps => Keys.Jumps;

    /// <summary>The store operations that underlie <see cref="Client"/>.</summary>
    public StoreCalls Store => StoreCalls.Of(Client);

    /// <summary>
    /// The consistency of a read that is not "serializable". It is never eventual, whatever the node's default is, because etcd clients rely on that.
    /// </summary>
    public ReadConsistency Linearizable => Keys.StrongConsistency;

    /// <summary>
    /// Returns the consistency of a read. A serializable read is served by this node alone. It sees every write that this node has acknowledged, because the
    /// node applies a write before acknowledging it.
    /// </summary>
    public ReadConsistency ConsistencyOf(bool isSerializable) => isSerializable ? ReadConsistency.Eventual : Linearizable;

    /// <summary>Creates a scope that holds the call's entries, or the read view that they are sent from, until the call ends.</summary>
    public ResponseScope ScopeOf(ServerCallContext context) => LongResponse.ScopeOf(context.GetHttpContext(), Keys.Service, Node.Limits);

    /// <summary>Creates a response header with the newest revision that this node has applied.</summary>
    public ResponseHeader Header() => Header(Keys.Revision);

    /// <summary>Returns the store's revision in a result, raised to the start of the lineage as <see cref="NodeStore.Revision"/> is.</summary>
    /// <param name="storeRevision">The revision of the store's last change.</param>
    /// <param name="index">The index at which the result was read. It is needed only if the result has keys, which a later lineage may have changed.</param>
    public long RevisionOf(long storeRevision, long index = long.MaxValue) => Math.Max(storeRevision, Jumps.StartOfLineageAt(index));

    /// <summary>Returns the store's revision as of a read.</summary>
    public async ValueTask<long> ReadRevisionAsync(ReadConsistency consistency, CancellationToken cancellationToken) =>
        RevisionOf(await Store.GetRevisionAsync(consistency, cancellationToken).ConfigureAwait(false));

    /// <summary>
    /// Creates a response header for one of the store's revisions. The member ID is the node ID. The cluster ID is generated at random when the cluster is
    /// formed, and again after a restore.
    /// </summary>
    public ResponseHeader Header(long revision) =>
        new() { ClusterId = View.History.Root, MemberId = View.NodeId, Revision = Jumps.TokenOf(revision), RaftTerm = (ulong)View.Metrics.Term };
}
