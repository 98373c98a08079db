using DEngine.Protocol.Client;
using DEngine.Protocol.Services;

namespace DEngine.Network.Quotas;

/// <summary>
/// Tells which commands of a native connection cannot be repeats, so that a rate refuses them without asking the loop. A mistake costs a repeat one more
/// attempt, and never applies a command twice. The reading task.
/// </summary>
internal sealed class SentSequences
{
    /// <summary>How far a session's sequences may run ahead of those that it has acknowledged.</summary>
    private const int Window = 1024;

    private bool _hasOpenedSession;
    private ulong _session;
    private ulong _highest;

    /// <summary>Lower sequences may have been sent over an earlier connection.</summary>
    private ulong _newFrom;

    /// <summary>Sequences of which a rate has refused every attempt, each at its remainder. Null: there are none.</summary>
    private ulong[]? _refused;

    /// <summary>The sequence of the last command, if this connection has never submitted it; otherwise 0.</summary>
    private ulong _unsubmitted;

    /// <summary>The next session is opened over this connection, so all its commands come here first.</summary>
    public void OnOpenSession() => _hasOpenedSession = true;

    /// <summary>Notes a command, which counts as submitted unless <see cref="OnRefused"/> follows.</summary>
    /// <returns>Whether it may have been applied before.</returns>
    public bool OnCommand(ReadOnlySpan<byte> payload)
    {
        _unsubmitted = 0;
        if (!SessionEnvelope.TryRead(payload, out SessionEnvelope envelope) || envelope.SessionId == 0) return true;
        if (envelope.SessionId != _session)
            (_session, _highest, _refused, _newFrom) = (envelope.SessionId, 0, null, _hasOpenedSession ? 0 : envelope.AcknowledgedBelow + Window);
        ulong sequence = envelope.Sequence;
        if (_refused?[sequence % Window] == sequence)
        {
            (_refused[sequence % Window], _unsubmitted) = (0, sequence);
            return false;
        }

        if (sequence <= _highest) return true;
        _highest = _unsubmitted = sequence;

        // A service's command may repeat an idempotency key under a new sequence.
        return sequence < _newFrom || ServiceCommand.TryFind(envelope.Command, out _);
    }

    /// <summary>The last command is no repeat, and a rate has refused it.</summary>
    public void OnRefused()
    {
        if (_unsubmitted != 0) (_refused ??= new ulong[Window])[_unsubmitted % Window] = _unsubmitted;
    }
}
