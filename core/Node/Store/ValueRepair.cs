using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Nodes;

/// <summary>
/// Asks the other members for the values that are damaged in this node's pages, a window at a time (K6). A version's digest proves its value, so any member will
/// do, whoever leads, and whatever else that member has lost.
/// </summary>
/// <param name="store">Takes the values.</param>
/// <param name="raft">Knows the members.</param>
/// <param name="sender">For the requests.</param>
/// <param name="patience">How long a window waits for its next answer. A member that lacks a version says nothing.</param>
internal sealed class ValueRepair(IPagedStore store, RaftNode raft, MessageSender sender, TimeSpan patience)
{
    public const int WindowValuesMax = 64, WindowBytes = 4 << 20;

    /// <summary>In order of address, so that one page after the other is whole again, and leaves memory.</summary>
    private readonly Queue<Row> _round = [];
    private readonly Dictionary<ulong, Row> _window = [];
    private TimeSpan _windowEndsAt;
    private bool _hasHeardAnswer;

    /// <summary>At the end of a pass of a node that has lost a value.</summary>
    public void Ask(TimeSpan now)
    {
        // On a thin link the other answers are still on their way, and asking again would only add copies.
        if (_hasHeardAnswer) (_windowEndsAt, _hasHeardAnswer) = (now + patience, false);
        if (_window.Count > 0 && now < _windowEndsAt) return;
        _window.Clear();
        if (!store.HasRoomToMend) return;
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
    public bool OnAnswer(in ValueAnswer answer, ReadOnlySpan<byte> value)
    {
        _hasHeardAnswer = true;
        return _window.TryGetValue(answer.Digest, out Row lost) && lost.Facts.Digest(lost.KeyBytes, value) == answer.Digest
            && _window.Remove(answer.Digest) && store.TryMend(lost, value);
    }

    /// <summary>Forgets what was asked.</summary>
    public void End()
    {
        _round.Clear();
        _window.Clear();
    }
}
