using DEngine.Core.StateMachine;

namespace DEngine.Core.Tests.StateMachine;

/// <summary>One entry. It either registers a session, ignoring the other fields, or is a command in the nth session before the newest.</summary>
internal sealed record Attempt(bool Registers, int Session, ulong Sequence, ulong AcknowledgedBelow, byte Command);

/// <summary>A naive model of the session rules, with linear search.</summary>
internal sealed class SessionModel(int sessionsMax, int window)
{
    /// <summary>Least recently used first.</summary>
    private readonly List<Row> _rows = [];

    private readonly Dictionary<ulong, long> _lastUses = [];
    private long _index;

    internal void Register(ulong id)
    {
        if (_rows.Count == sessionsMax) _rows.RemoveAt(0);
        _rows.Add(new Row(id));
        _lastUses[id] = ++_index;
    }

    /// <summary>The index of the last entry that used the session while it existed, or 0 if none did.</summary>
    internal long LastUseOf(ulong session) => _lastUses.GetValueOrDefault(session);

    /// <summary>
    /// Returns the expected result of an attempt. The fresh reply is the state machine's, for the case that the attempt is applied.
    /// </summary>
    internal (ApplyStatus Status, byte[] Reply) Send(ulong session, Attempt attempt, byte[] freshReply)
    {
        _index++;
        if (attempt.Sequence == 0 || attempt.AcknowledgedBelow > attempt.Sequence) return (ApplyStatus.Malformed, []);
        Row? row = _rows.Find(candidate => candidate.Id == session);
        if (row is null) return (ApplyStatus.SessionExpired, BitConverter.GetBytes(_rows.Count == 0 ? _index : _lastUses[_rows[0].Id]));
        _lastUses[session] = _index;
        _rows.Remove(row);
        _rows.Add(row);
        row.AcknowledgedBelow = Math.Max(row.AcknowledgedBelow, attempt.AcknowledgedBelow);
        if (attempt.Sequence < row.AcknowledgedBelow) return (ApplyStatus.SequenceForgotten, []);
        if (attempt.Sequence >= row.AcknowledgedBelow + (ulong)window) return (ApplyStatus.SessionWindowExceeded, []);
        if (row.Remembered.TryGetValue(attempt.Sequence, out (byte Command, byte[] Reply) remembered))
            return remembered.Command == attempt.Command ? (ApplyStatus.Duplicate, remembered.Reply) : (ApplyStatus.SequenceReused, []);
        row.Remembered.Add(attempt.Sequence, (attempt.Command, freshReply));
        return (ApplyStatus.Applied, freshReply);
    }

    private sealed class Row(ulong id)
    {
        internal ulong Id { get; } = id;

        internal ulong AcknowledgedBelow { get; set; } = 1;

        internal Dictionary<ulong, (byte Command, byte[] Reply)> Remembered { get; } = [];
    }
}
