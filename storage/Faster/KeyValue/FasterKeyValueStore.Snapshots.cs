using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Faster.KeyValue;

/// <content>Snapshots: the bytes of <see cref="KeyValueStore"/>'s, so that either restores the other's.</content>
public sealed partial class FasterKeyValueStore
{
    /// <inheritdoc/>
    public IStateCapture Capture() => new GenerationCapture(_generations, _generations.Enter());

    IStateCapture ICapturesForPurpose.CaptureFor(CapturePurpose purpose) => Capture();

    /// <inheritdoc/>
    public IStateRestore BeginRestore() => new VolumeRestore(NewVolume());

    /// <inheritdoc/>
    public void Restore(IStateRestore restore, long appliedIndex)
    {
        var built = restore as VolumeRestore;
        Invariant.Holds(built is not null, "a store is restored from what it has begun itself");
        (_engine, _volume) = (built.Engine, built.TakeVolume());
        Publish(appliedIndex);
    }

    /// <summary>Keeps the values of its state from being tidied away until it is disposed of.</summary>
    private sealed class GenerationCapture(Generations generations, Generation generation) : StoreCapture(generation.Root, KeyValueStore.PieceBytes)
    {
        private bool _hasLeft;

        public override void Dispose()
        {
            if (!_hasLeft) generations.Leave(generation.Values);
            _hasLeft = true;
            base.Dispose();
        }
    }

    private sealed class VolumeRestore : StoreRestore
    {
        private ValueVolume? _volume;

        public VolumeRestore(ValueVolume volume)
            : base(new StoreEngine(NodeFill.Default, volume)) => _volume = volume;

        public ValueVolume TakeVolume()
        {
            Invariant.Holds(_volume is not null, "a restore is put in place once");
            ValueVolume taken = _volume;
            _volume = null;
            return taken;
        }

        public override void Dispose()
        {
            _volume?.Dispose();
            _volume = null;
            base.Dispose();
        }
    }
}
