using System.Buffers;

namespace DEngine.Core.StateMachine;

/// <summary>Why the state is captured. The purpose decides what a paged store writes, and whether a state machine halts if its capture fails.</summary>
internal abstract record CapturePurpose
{
    private CapturePurpose()
    {
    }

    /// <summary>
    /// Whether the node's log will depend on the result. If so, a state machine that cannot be saved halts, because otherwise the log would never shrink.
    /// </summary>
    public bool IsOwnSave => this is Snapshot or Checkpoint;

    /// <summary>The whole state, for a backup or a tool. <see cref="IStateMachine.Capture"/> has this purpose.</summary>
    public sealed record Backup : CapturePurpose;

    /// <summary>The whole state, for the node's own snapshot.</summary>
    public sealed record Snapshot : CapturePurpose;

    /// <summary>
    /// The state for the node's own checkpoint. A paged store omits its versions, because the checkpoint references the pages that hold them.
    /// </summary>
    public sealed record Checkpoint : CapturePurpose;

    /// <summary>
    /// The state for an offer, which is a snapshot that a leader generates while it sends it to a peer. A paged store writes nothing to this capture,
    /// because the offer reads the store's data directly from its pages.
    /// </summary>
    public sealed record Offer : CapturePurpose
    {
        /// <summary>What a paged store returns as its capture.</summary>
        public StorePlaceholder Placeholder { get; } = new();
    }
}

/// <summary>A capture without pieces. It tells an offer where the store's pieces belong among those of the other state machines.</summary>
internal sealed class StorePlaceholder : IStateCapture
{
    /// <summary>Whether the enclosing capture has asked for the store's pieces, so that all pieces that it writes from now on follow the store's.</summary>
    public bool IsReached { get; private set; }

    public bool WriteNext(IBufferWriter<byte> output)
    {
        IsReached = true;
        return false;
    }

    public void Dispose()
    {
    }
}
