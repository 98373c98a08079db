using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;

namespace DEngine.Protocol.Client;

/// <summary>
/// The cluster that a client works with, and whether it may go on at a node that has greeted it (Z6). A founder that has lost its directory answers at its old
/// address as a new, empty cluster, and would acknowledge writes that the real one never sees. Pure.
/// </summary>
/// <param name="dialTimeout">How long a member may take to greet.</param>
internal sealed class HomeCluster(TimeSpan dialTimeout)
{
    private NodeIdentity[] _members = [];
    private ulong _root;
    private ulong _formerRoot;

    /// <summary>The first connection that was refused since the client last had a node; null: none was.</summary>
    private long? _firstRefused;

    /// <summary>From when on this cluster counts as gone, unless one of its nodes greets before.</summary>
    private TimeSpan? _goneAt;

    /// <summary>The node that the client works with has named the members. One that knows none yet takes none away.</summary>
    public void Learn(IReadOnlyList<MemberEndpoint> members)
    {
        if (members.Count > 0) _members = [.. members.Select(member => member.Directory)];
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
        if (!IsHome(directory, history)) (_members, _formerRoot, _root) = ([], _root, 0);
        if (history.IsFormed) _root = history.Root;
        (_firstRefused, _goneAt) = (null, null);
    }

    private bool IsHome(NodeIdentity directory, HistoryId history) => _members.Contains(directory) || (history.IsFormed && history.Root == _root);
}
