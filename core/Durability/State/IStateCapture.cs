using System.Buffers;

namespace DEngine.Core.StateMachine;

/// <summary>
/// A point-in-time view of a state machine's state, which is written to a snapshot. It is created on the event loop thread, and then used and disposed of by
/// one other thread while commands continue to be applied.
/// </summary>
public interface IStateCapture : IDisposable
{
    /// <summary>
    /// Writes the next piece of the state. Write about 64 KiB per call, so that other disk writes are not delayed; a piece of 64 MiB or more fails the
    /// snapshot. The same state must produce the same pieces on every node.
    /// </summary>
    /// <returns>True if a piece was written; false if there are no more pieces.</returns>
    /// <exception cref="CaptureFailedException">
    /// The snapshot is abandoned. The third consecutive failure halts the state machine; any other exception, unless it is an
    /// <c>OutOfMemoryException</c>, halts it immediately.
    /// </exception>
    bool WriteNext(IBufferWriter<byte> output);
}
