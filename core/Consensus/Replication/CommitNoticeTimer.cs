namespace DEngine.Core.Replication;

/// <summary>
/// When a leader sends a new commit index in a message of its own. While each write follows the last commit closely, the next append is about to carry the
/// index, and a notice would only wake every follower once more. The notice of a single write does not wait.
/// </summary>
/// <param name="delay">What counts as closely, and the longest that a notice waits.</param>
internal sealed class CommitNoticeTimer(TimeSpan delay)
{
    private TimeSpan _closeUntil = TimeSpan.MinValue;
    private bool _expectsAppend;

    /// <summary>When the notices that wait are due; null: none waits.</summary>
    public TimeSpan? Deadline { get; private set; }

    public void OnProposed(TimeSpan now) => _expectsAppend = now < _closeUntil;

    public void OnCommitted(TimeSpan now) => _closeUntil = now + delay;

    /// <summary>Whether a notice that is owed may wait.</summary>
    public bool MayWait(TimeSpan now) => _expectsAppend && now < (Deadline ?? _closeUntil);

    /// <summary>A pass is over. Later commits do not put off a notice that waits already.</summary>
    public void EndPass(bool isAnyWaiting) => Deadline = isAnyWaiting ? Deadline ?? _closeUntil : null;
}
