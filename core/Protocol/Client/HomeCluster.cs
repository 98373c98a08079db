using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;

namespace DEngine.Protocol.Client;

/// <summary>
/// Remembers the cluster that last served a client, and decides whether the client may use a node after its handshake (Z6). A founding node that has lost its
/// data directory responds at its old address as a new, empty cluster, and would acknowledge writes that the real cluster never sees. The class is pure.
/// </summary>
/// <param name="dialTimeout">How long a member may take to complete a handshake.</param>
internal sealed class HomeCluster(TimeSpan dialTimeout)
{
    private NodeIdentity[] _members = [];
    private ulong _root;
    private ulong _formerRoot;

    /// <summary>The connected node, while it is not known to belong to this cluster.</summary>
    private Visit? _visited;

    /// <summary>The first connection that was rejected since the last handshake with a node of this cluster, or null if none was.</summary>
    private long? _firstRejected;

    /// <summary>The time from which this cluster counts as gone, unless one of its nodes completes a handshake first.</summary>
    private TimeSpan? _goneAt;

    /// <summary>Records the members that the connected node has reported. An empty list, from a node that knows no members yet, is ignored.</summary>
    public void Learn(IReadOnlyList<MemberEndpoint> members)
    {
        if (members.Count == 0) return;
        NodeIdentity[] directories = [.. members.Select(member => member.Directory)];
        if (_visited is { } visit) _visited = visit with { Members = directories };
        else _members = directories;
    }

    /// <summary>
    /// Returns true if the client may use a node. A node of another cluster is admitted if an operator has restored that cluster from a backup, or if every
    /// endpoint has been dialed without finding the original cluster.
    /// </summary>
    /// <param name="connection">The number of the connection. Connections are numbered in the order in which they are dialed.</param>
    /// <param name="dialsPerRound">The number of dials that are needed to try every endpoint.</param>
    /// <param name="directory">The identity of the node's data directory.</param>
    /// <param name="history">The node's lineage, or the default value if it has none yet or its release does not report one.</param>
    /// <param name="now">The time of the handshake.</param>
    public bool Admits(long connection, int dialsPerRound, NodeIdentity directory, HistoryId history, TimeSpan now)
    {
        bool isRestored = history.Backup != 0 && !(history.IsFormed && history.Root == _formerRoot);

        // A single-node cluster does not survive the loss of its node's data directory.
        if (IsHome(directory, history) || isRestored || _members.Length <= 1 || now >= _goneAt) return true;
        _firstRejected ??= connection;
        if (connection - _firstRejected >= dialsPerRound) _goneAt ??= now + dialTimeout;
        return false;
    }

    /// <summary>Records that the client now uses a node that was admitted.</summary>
    public void OnConnected(NodeIdentity directory, HistoryId history)
    {
        _visited = new Visit(history.Root, Members: []);
        if (IsHome(directory, history)) AdoptConnectedNode();
    }

    /// <summary>
    /// Records that a leader has responded through the connected node. Only this makes the client adopt another cluster, so that a stray node cannot lock the
    /// client out of its own.
    /// </summary>
    public void OnServed()
    {
        if (_visited is not { } visit) return;
        (_members, _formerRoot, _root) = (visit.Members, _root, 0);
        AdoptConnectedNode();
    }

    private void AdoptConnectedNode()
    {
        if (_visited is { Root: not 0 and var root }) _root = root;
        (_visited, _firstRejected, _goneAt) = (null, null, null);
    }

    private bool IsHome(NodeIdentity directory, HistoryId history) => _members.Contains(directory) || (history.IsFormed && history.Root == _root);

    private readonly record struct Visit(ulong Root, NodeIdentity[] Members);
}
