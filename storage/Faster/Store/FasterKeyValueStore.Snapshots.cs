using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Faster.KeyValue;

/// <content>Snapshots have the same format as those of <see cref="KeyValueStore"/>, so that each store can restore the other's.</content>
internal sealed partial class FasterKeyValueStore
{
    /// <inheritdoc/>
    public IStateCapture Capture() => new ViewCapture(Open(ViewOptions.None), KeyValueStore.PieceBytes);

    IStateCapture ICapturesForPurpose.CaptureFor(CapturePurpose purpose) => Capture();

    /// <inheritdoc/>
    public IStateRestore BeginRestore() => new VolumeRestore(NewVolume());

    /// <inheritdoc/>
    public void Restore(IStateRestore restore, long appliedIndex)
    {
        var built = restore as VolumeRestore;
        Invariant.Holds(built is not null, "a store is restored only from the result of its own BeginRestore");
        (ValueVolume replaced, _engine, _volume) = (_volume, built.Engine, built.TakeVolume());
        Publish(appliedIndex);
        _released.Add(replaced);
        _released.RemoveUnneeded();
    }

    private sealed class VolumeRestore : StoreRestore
    {
        private ValueVolume? _volume;

        public VolumeRestore(ValueVolume volume)
            : base(new StoreEngine(NodeFill.Default, volume)) => _volume = volume;

        public ValueVolume TakeVolume()
        {
            Invariant.Holds(_volume is not null, "a restore is installed only once");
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
