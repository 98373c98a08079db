using System.Buffers;

namespace DEngine.Core.StateMachine.Named;

/// <content>Snapshots: the store's pieces as they are, then for each machine in use its name alone, and its pieces behind its name.</content>
public sealed partial class StateMachineSet
{
    /// <inheritdoc/>
    public IStateCapture Capture() =>
        new SetCapture(_store?.Capture(), [.. _named.Where(named => named.IsInSnapshots).Select(named => (named.Prefix, named.Machine.Capture()))]);

    /// <inheritdoc/>
    public IStateRestore BeginRestore() => new SetRestore(this);

    /// <inheritdoc/>
    public void Restore(IStateRestore restore, long appliedIndex)
    {
        var built = (SetRestore)restore;
        _store?.Restore(built.Store!, appliedIndex);
        for (int i = 0; i < _named.Length; i++) _named[i].Restore(built.Named[i], appliedIndex);
    }

    private sealed class SetCapture(IStateCapture? store, (byte[] Prefix, IStateCapture Capture)[] named) : IStateCapture
    {
        private readonly ArrayBufferWriter<byte> _piece = new();
        private int _current = -1;

        public bool WriteNext(IBufferWriter<byte> output)
        {
            if (_current < 0 && store is not null && store.WriteNext(output)) return true;
            _piece.ResetWrittenCount();
            bool goesOn = _current >= 0 && _current < named.Length && named[_current].Capture.WriteNext(_piece);
            if (!goesOn && ++_current >= named.Length) return false;
            output.Write(named[_current].Prefix);
            output.Write(_piece.WrittenSpan);
            return true;
        }

        public void Dispose()
        {
            store?.Dispose();
            foreach ((_, IStateCapture capture) in named) capture.Dispose();
        }
    }

    private sealed class SetRestore(StateMachineSet set) : IStateRestore
    {
        public IStateRestore? Store { get; } = set._store?.BeginRestore();

        public IStateRestore?[] Named { get; } = new IStateRestore?[set._named.Length];

        public ulong StateDigest => Named.Aggregate(Store?.StateDigest ?? 0, (sum, restore) => sum + (restore?.StateDigest ?? 0));

        public void Read(ReadOnlySpan<byte> piece)
        {
            if (Store is not null && !MachineName.IsIn(piece)) Store.Read(piece);
            else if (set.IndexOf(piece) is not (>= 0 and var found)) throw Missing("A snapshot holds", piece);
            else if (Named[found] is { } begun) begun.Read(piece[set._named[found].Prefix.Length..]);
            else Named[found] = set._named[found].Machine.BeginRestore();
        }

        public void Dispose()
        {
            Store?.Dispose();
            foreach (IStateRestore? restore in Named) restore?.Dispose();
        }
    }
}
