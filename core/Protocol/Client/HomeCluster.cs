using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;

namespace DEngine.Protocol.Client;

/// <summary>
/// The cluster that has last served a client, and whether it may go on at a node that has greeted it (Z6). A founder that has lost its directory answers at its old
/// address as a new, empty cluster, and would acknowledge writes that the real one never sees. Pure.
/// </summary>
/// <param name="dialTimeout">How long a member may take to greet.</param>
internal sealed class HomeCluster(TimeSpan dialTimeout)
{
    private NodeIdentity[] _members = [];
    private ulong _root;
    private ulong _formerRoot;

    /// <summary>The connected node, while it is not known to be of this cluster.</summary>
    private Visit? _visited;

    /// <summary>The first connection that was refused since a node of this cluster last greeted; null: none was.</summary>
    private long? _firstRefused;

    /// <summary>From when on this cluster counts as gone, unless one of its nodes greets before.</summary>
    private TimeSpan? _goneAt;

    /// <summary>The connected node has named the members. One that knows none yet takes none away.</summary>
    public void Learn(IReadOnlyList<MemberEndpoint> members)
    {
        if (members.Count == 0) return;
        NodeIdentity[] directories = [.. members.Select(member => member.Directory)];
        if (_visited is { } visit) _visited = visit with { Members = directories };
        else _members = directories;
    }

    /// <summary>A node of another cluster is admitted if an operator has made that from a backup, or if every endpoint has been dialled in vain.</summary>
    /// <param name="connection">Connections are numbered as they are dialled.</param>
    /// <param name="dialsPerRound">So many dials reach every endpoint.</param>
    /// <param name="directory">The node's.</param>
    /// <param name="history">Its history; none: it has none yet, or is of a release that does not say.</param>
    /// <param name="now">The instant of the greeting.</param>
    public bool Admits(long connection, int dialsPerRound, NodeIdentity directory, HistoryId history, TimeSpan now)
    {
        bool isRestored = history.Backup != 0 && !(history.IsFormed && history.Root == _formerRoot);

        // A cluster of one does not outlive its node's directory.
        if (IsHome(directory, history) || isRestored || _members.Length <= 1 || now >= _goneAt) return true;
        _firstRefused ??= connection;
        if (connection - _firstRefused >= dialsPerRound) _goneAt ??= now + dialTimeout;
        return false;
    }

    /// <summary>The client goes on at a node that was admitted.</summary>
    public void OnConnected(NodeIdentity directory, HistoryId history)
    {
        _visited = new Visit(history.Root, Members: []);
        if (IsHome(directory, history)) Settle();
    }

    /// <summary>A leader has answered through the connected node. Only that makes another cluster the client's own: a stray node must not lock it out.</summary>
    public void OnServed()
    {
        if (_visited is not { } visit) return;
        (_members, _formerRoot, _root) = (visit.Members, _root, 0);
        Settle();
    }

    private void Settle()
    {
        if (_visited is { Root: not 0 and var root }) _root = root;
        (_visited, _firstRefused, _goneAt) = (null, null, null);
    }

    private bool IsHome(NodeIdentity directory, HistoryId history) => _members.Contains(directory) || (history.IsFormed && history.Root == _root);

    private readonly record struct Visit(ulong Root, NodeIdentity[] Members);
}
