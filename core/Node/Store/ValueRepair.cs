using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Nodes;

/// <summary>
/// Requests the values that are corrupted in this node's pages from the other members, one window (a limited batch of values) at a time (K6). A version's
/// digest verifies its value, so any member can supply it, regardless of which node leads and of what else that member has lost.
/// </summary>
/// <param name="store">Receives the repaired values.</param>
/// <param name="raft">Provides the membership.</param>
/// <param name="sender">Sends the requests.</param>
/// <param name="patience">How long a window waits for its next response. A member that lacks a version does not respond.</param>
internal sealed class ValueRepair(IPagedStore store, RaftNode raft, MessageSender sender, TimeSpan patience)
{
    public const int WindowValuesMax = 64, WindowBytes = 4 << 20;

    /// <summary>The lost rows in address order, so that pages become complete one after another and can leave memory.</summary>
    private readonly Queue<Row> _round = [];
    private readonly Dictionary<ulong, Row> _window = [];
    private TimeSpan _windowEndsAt;
    private bool _hasResponse;

    /// <summary>Requests the next window of values if one is due. Called at the end of a pass on a node that has lost a value.</summary>
    public void Ask(TimeSpan now)
    {
        // On a slow link the other responses are still in transit, and asking again would only add duplicates.
        if (_hasResponse) (_windowEndsAt, _hasResponse) = (now + patience, false);
        if (_window.Count > 0 && now < _windowEndsAt) return;
        _window.Clear();
        if (!store.HasRepairCapacity) return;
        if (_round.Count == 0)
        {
            foreach (Row lost in store.Lost.OrderBy(static lost => lost.Address)) _round.Enqueue(lost);
        }

        _windowEndsAt = now + patience;
        int valuesMax = store.Engine.Limits.Of(StepLimit.RepairedValues, WindowValuesMax);
        for (long bytes = 0; bytes < WindowBytes && _window.Count < valuesMax && _round.TryDequeue(out Row lost); bytes += lost.ValueLength)
        {
            var request = new ValueRequest(lost.ModifyRevision, lost.Digest, lost.ValueLength);
            _window[request.Digest] = lost;
            foreach (Member member in raft.Membership.Members)
            {
                if (member.Id != raft.Id && !member.IsWitness) sender.Send(member.Id, request, new Attachment(lost.KeyBytes));
            }
        }
    }

    /// <returns>Whether a value that was lost can be read again.</returns>
    public bool OnResponse(in ValueAnswer response, ReadOnlySpan<byte> value)
    {
        _hasResponse = true;
        return _window.TryGetValue(response.Digest, out Row lost) && lost.Facts.Digest(lost.KeyBytes, value) == response.Digest
            && _window.Remove(response.Digest) && store.TryRepair(lost, value);
    }

    /// <summary>Discards the outstanding requests.</summary>
    public void End()
    {
        _round.Clear();
        _window.Clear();
    }
}
