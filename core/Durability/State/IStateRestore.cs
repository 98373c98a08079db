namespace DEngine.Core.StateMachine;

/// <summary>
/// A state that is being built from a snapshot, separately from the state in use. It is passed to <see cref="IStateMachine.Restore"/> when it is complete, or
/// disposed of if the transfer fails.
/// </summary>
/// <remarks>It is used by one thread at a time, outside the event loop.</remarks>
public interface IStateRestore : IDisposable
{
    /// <summary>Reads the next piece of the snapshot, exactly as <see cref="IStateCapture.WriteNext"/> wrote it.</summary>
    /// <param name="piece">The piece's bytes, which are valid only during the call. Their checksum has already been verified.</param>
    /// <exception cref="InvalidDataException">The piece cannot be parsed, because a different version wrote it.</exception>
    void Read(ReadOnlySpan<byte> piece);

    /// <summary>
    /// Gets the digest (hash) of the restored state, computed from the snapshot pieces that were passed to <see cref="Read"/>. It must equal
    /// <see cref="IStateMachine.StateDigest"/> for the same state.
    /// </summary>
    ulong StateDigest => 0;
}
