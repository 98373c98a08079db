using DEngine.Protocol.Client;
using DEngine.Protocol.Services;

namespace DEngine.Network.Quotas;

/// <summary>
/// Determines which commands of a native connection cannot be retries, so that a rate limit can reject them without asking the event loop. A wrong result costs
/// a retry one more attempt, and never applies a command twice. Only the reading task uses it.
/// </summary>
internal sealed class SentSequences
{
    /// <summary>How far a session's sequence numbers may run ahead of those that it has acknowledged.</summary>
    private const int Window = 1024;

    private bool _hasOpenedSession;
    private ulong _session;
    private ulong _highest;

    /// <summary>Sequence numbers below this one may have been sent over an earlier connection.</summary>
    private ulong _newFrom;

    /// <summary>
    /// The sequence numbers whose every attempt was rejected by a rate limit, indexed by the number modulo <see cref="Window"/>. Null if there are none.
    /// </summary>
    private ulong[]? _rejected;

    /// <summary>The sequence number of the last command if this connection has never submitted it, or 0 otherwise.</summary>
    private ulong _unsubmitted;

    /// <summary>Records that the next session is opened over this connection, so all its commands arrive here first.</summary>
    public void OnOpenSession() => _hasOpenedSession = true;

    /// <summary>Records a command, which counts as submitted unless <see cref="OnRejected"/> is called next.</summary>
    /// <returns>Whether the command may have been applied before.</returns>
    public bool OnCommand(ReadOnlySpan<byte> payload)
    {
        _unsubmitted = 0;
        if (!SessionEnvelope.TryRead(payload, out SessionEnvelope envelope) || envelope.SessionId == 0) return true;
        if (envelope.SessionId != _session)
            (_session, _highest, _rejected, _newFrom) = (envelope.SessionId, 0, null, _hasOpenedSession ? 0 : envelope.AcknowledgedBelow + Window);
        ulong sequence = envelope.Sequence;
        if (_rejected?[sequence % Window] == sequence)
        {
            (_rejected[sequence % Window], _unsubmitted) = (0, sequence);
            return false;
        }

        if (sequence <= _highest) return true;
        _highest = _unsubmitted = sequence;

        // A service's command may reuse an idempotency key with a new sequence number.
        return sequence < _newFrom || ServiceCommand.TryFind(envelope.Command, out _);
    }

    /// <summary>Records that the last command was not a retry, and that a rate limit has rejected it.</summary>
    public void OnRejected()
    {
        if (_unsubmitted != 0) (_rejected ??= new ulong[Window])[_unsubmitted % Window] = _unsubmitted;
    }
}
