namespace DEngine.Core.Replication;

/// <summary>
/// Decides when a leader sends a new commit index in a separate message. While each write closely follows the last commit, the next append will soon carry the
/// index, and a notice would only wake every follower once more. The notice for a single write is not delayed.
/// </summary>
/// <param name="delay">The time within which a write counts as closely following a commit. It is also the longest that a notice is delayed.</param>
internal sealed class CommitNoticeTimer(TimeSpan delay)
{
    private TimeSpan _closeUntil = TimeSpan.MinValue;
    private bool _expectsAppend;

    /// <summary>When the delayed notices must be sent, or null if there are none.</summary>
    public TimeSpan? Deadline { get; private set; }

    public void OnProposed(TimeSpan now) => _expectsAppend = now < _closeUntil;

    public void OnCommitted(TimeSpan now) => _closeUntil = now + delay;

    /// <summary>Whether a pending notice may be delayed.</summary>
    public bool MayWait(TimeSpan now) => _expectsAppend && now < (Deadline ?? _closeUntil);

    /// <summary>Updates the deadline at the end of a pass. Later commits do not postpone a notice that is already waiting.</summary>
    public void EndPass(bool isAnyWaiting) => Deadline = isAnyWaiting ? Deadline ?? _closeUntil : null;
}
