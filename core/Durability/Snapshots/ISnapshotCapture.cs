using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Snapshots;

/// <summary>The pieces of a snapshot, for a writer that need not know what they contain.</summary>
internal interface ISnapshotCapture : IReadsAhead, IDisposable
{
    /// <summary>Gets the feature level that a reader must support.</summary>
    FeatureLevel Level { get; }

    /// <summary>Gets the position of the last entry that the capture includes.</summary>
    LogPosition Last { get; }

    /// <summary>Gets the purpose that was passed to the state machine when it was captured, or null if none was passed or there is no state.</summary>
    CapturePurpose? Purpose { get; }

    /// <summary>Writes the next piece. Returns false, and writes nothing, if there are no more pieces.</summary>
    /// <exception cref="StateDivergedException">The state does not match its own digest, because something other than a command has changed it.</exception>
    bool WriteNext(IBufferWriter<byte> output, out SnapshotSection section);
}
