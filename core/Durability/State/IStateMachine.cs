using System.Buffers;

namespace DEngine.Core.StateMachine;

/// <summary>
/// A custom state machine, to which the commands in the replicated log are applied. It must be deterministic: the same entries in the same order must produce
/// the same state and the same replies on every node.
/// </summary>
/// <remarks>
/// <para>
/// <see cref="Apply"/> must not use a clock or random numbers, and must not perform I/O except on scratch files that are recreated at every startup, or on the
/// files of a durable state machine. All members except <see cref="BeginRestore"/> are called on the event loop thread. See docs/guides/own-state-machine.md.
/// </para>
/// <para>
/// The constructor must create the same initial state on every node, at every startup. A new version may change the initial state only if the original is at
/// most 16 KiB, because the log then keeps a copy.
/// </para>
/// </remarks>
public interface IStateMachine
{
    /// <summary>
    /// Applies one committed command, and writes the reply for the client to <paramref name="reply"/>. Report an invalid command in the reply, never by
    /// throwing: an exception halts this state machine (it stops applying commands) on every node.
    /// </summary>
    /// <param name="context">The index, term and time of the log entry, and the means to emit events.</param>
    /// <param name="command">The command's bytes, which are valid only during the call.</param>
    /// <param name="reply">
    /// Receives the reply, and is owned by the caller. An embedded node limits the reply to 32 KiB. Keep it short, because it is stored in the client's
    /// session.
    /// </param>
    void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply);

    /// <summary>
    /// Returns whether a command is valid. The leader calls this method before it appends the command to the log, and rejects the command if the result is
    /// false. The result must not depend on the state.
    /// </summary>
    bool CanApply(ReadOnlySpan<byte> command) => true;

    /// <summary>
    /// Returns whether a command does not increase the size of the state. Such a command is accepted even when memory or disk space is so low that others are
    /// rejected. Any node may call this method before the command is committed, so the result must not depend on the state.
    /// </summary>
    bool Shrinks(ReadOnlySpan<byte> command) => false;

    /// <summary>
    /// Makes everything applied up to <paramref name="appliedIndex"/> visible to readers, after a group of <see cref="Apply"/> calls. Changes must not be
    /// visible before this call. Also called for entries that do not affect this state machine, such as a leader's no-op, so that the visible index keeps up
    /// with the log.
    /// </summary>
    void Publish(long appliedIndex);

    /// <summary>
    /// Captures the state as of the last <see cref="Publish"/>, for a snapshot. Commands that are applied later must not affect the capture, and several
    /// captures can be open at the same time. This method blocks the event loop, so it should be very cheap: for example, return the root of an immutable
    /// structure, or a copy-on-write view.
    /// </summary>
    IStateCapture Capture();

    /// <summary>
    /// Starts building a new state from a snapshot, separately from the current state. Called on another thread, while the event loop continues to apply
    /// commands, publish and read.
    /// </summary>
    IStateRestore BeginRestore();

    /// <summary>
    /// Replaces the current state with one that was built through <see cref="BeginRestore"/>, and makes it visible to readers. This method blocks the event
    /// loop.
    /// </summary>
    /// <param name="restore">The completely read state. The state machine takes ownership of it.</param>
    /// <param name="appliedIndex">The index of the last entry that the restored state includes.</param>
    void Restore(IStateRestore restore, long appliedIndex);

    /// <summary>
    /// Gets an incrementally maintained digest of the applied state, which is used to detect a replica that has diverged. The default is 0, which means that
    /// the state machine keeps no digest, so only entries and replies are compared.
    /// </summary>
    /// <remarks>
    /// It is read on the event loop thread after every command, so it must be cheap. Equal states must have equal digests on every machine, including a state
    /// that was restored from a snapshot (<see cref="IStateRestore.StateDigest"/>).
    /// </remarks>
    ulong StateDigest => 0;

    /// <summary>
    /// Computes a digest (hash) of the whole applied state, including changes that are not yet visible to readers. Tests, the simulator and tools use it to
    /// compare states. Equal states must have equal digests on every machine. The default implementation returns 0, which means that there is no digest.
    /// </summary>
    /// <remarks>This method may scan the whole state. It is called only on the event loop thread.</remarks>
    ulong ComputeDigest() => 0;
}
