using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Trials.Loops;

/// <summary>
/// What a log knows of its device: what it saw when it looked last, less what it has written since. It looks when that may have become wrong in a way that
/// matters, and not otherwise, for each look is a call of the system. Commands leave the room of the next snapshot alone (D7).
/// </summary>
internal sealed class RoomJudge(LogWorkOptions options)
{
    private const int RetriesPerLook = 8;

    private (long LeavesFree, long FullBelow, bool IsBesideSnapshot) _wanted;
    private long _written;
    private int _owedLooks;
    private bool _hasLooked;
    private bool _hasSnapshotEnded;
    private bool _hasGivenBack;

    public long Seen { get; private set; } = long.MaxValue;

    /// <summary>When it has to look whether others have taken room, or made some.</summary>
    public TimeSpan LookAt { get; private set; }

    public void OnSubmitted(SubmittedBatch batch)
    {
        _hasSnapshotEnded |= _wanted.IsBesideSnapshot && !batch.Room.IsBesideSnapshot;
        _wanted = batch.Room;
    }

    public void BeginStep(TimeSpan now, long free, bool isFull)
    {
        _hasGivenBack = false;
        if (isFull) Owe(free);
        if (now < LookAt) return;
        LookAt = now + (options.FullRetryInterval * RetriesPerLook);

        // What a snapshot takes meanwhile is of the room that is kept for it: only good news counts then.
        _owedLooks++;
        if (!_wanted.IsBesideSnapshot || free > Seen - _written) See(free);
    }

    /// <summary>Room has been made: a look has to follow.</summary>
    public void Owe(long free)
    {
        _owedLooks++;
        See(free);
    }

    /// <param name="free">What the device says.</param>
    /// <param name="commandBytes">Of the write that is next, if that has commands.</param>
    public void OnLook(long free, long? commandBytes)
    {
        if (_owedLooks > 0)
        {
            _owedLooks--;
            return;
        }

        bool matters = IsVague(_wanted.FullBelow, options.RoomMarginBytes) || (commandBytes is { } bytes && IsVague(_wanted.LeavesFree, WithMargin(bytes)));
        Require(matters || IsOverdue || Seen == long.MaxValue, "looks at its device without a cause");
        See(free);
    }

    public void BeforeWrite() => Require(_owedLooks == 0, "has not looked at its device although that was due");

    public void OnWritten(long bytes) => _written += bytes + Entry.HeaderSize;

    /// <summary>Whether commands of so many bytes leave the next snapshot its room.</summary>
    public bool Admits(long bytes) => Leaves(_wanted.LeavesFree, WithMargin(bytes));

    public void OnGiveBack(long free)
    {
        Require(!Leaves(_wanted.FullBelow, options.RoomMarginBytes), "gives up what it keeps although there is room");
        _hasGivenBack = true;
        Owe(free);
    }

    /// <returns>Room is short.</returns>
    public bool EndStep()
    {
        BeforeWrite();
        Require(_hasLooked && !IsOverdue, "has written much without a look at its device");
        bool isShort = !Leaves(_wanted.FullBelow, options.RoomMarginBytes);
        Require(!isShort || _hasGivenBack, "is short of room, and keeps what it could give back");
        return isShort;
    }

    private bool IsOverdue => _written >= options.RoomLookBytes && !_wanted.IsBesideSnapshot;

    private static void Require(bool holds, string otherwise)
    {
        if (!holds) throw new ViolationException($"LOG the log {otherwise}");
    }

    private long WithMargin(long bytes) => bytes + (options.RoomMarginBytes / 2);

    /// <summary>What is known is too old to say whether so much is left after so many bytes: a snapshot has ended, or it is within twice of that.</summary>
    private bool IsVague(long left, long bytes) =>
        left > 0 && (!_hasLooked || _hasSnapshotEnded || (_written > 0 && !_wanted.IsBesideSnapshot && Seen - _written - bytes < 2 * left));

    private bool Leaves(long left, long bytes)
    {
        Require(!IsVague(left, bytes), "decides on room by a look that is too old");
        return left == 0 || Seen - _written - bytes >= left;
    }

    private void See(long free) => (Seen, _written, _hasLooked, _hasSnapshotEnded) = (free, 0, true, false);
}
