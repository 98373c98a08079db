using System.Buffers;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Packs the leaves of a large paged store (<see cref="PackedRows"/>), in rounds over the whole tree. It changes no reply, digest or snapshot. The writer's thread,
/// between two entries.
/// </summary>
/// <param name="keys">Of one state.</param>
/// <param name="unpackedKeysMax">A store with no more keys keeps its objects, which are read faster.</param>
internal sealed class IndexPacker(VersionedKeys keys, int unpackedKeysMax)
{
    /// <summary>A round begins when so many versions have settled as this share of the keys, so its cost for each write does not grow with the store.</summary>
    private const int SettledShare = 4;

    /// <summary>Less than a millisecond of work.</summary>
    private const int LeavesMin = 128;

    private readonly ArrayBufferWriter<byte> _block = new();

    /// <summary>A key of the round's next leaf; null: no round is under way.</summary>
    private byte[]? _next;
    private long _settledAtRound;
    private long _settledAtStep;

    public bool HasWork => _next is not null || (keys.Settled - _settledAtRound > keys.Live.Count / SettledShare && keys.Live.Count > unpackedKeysMax);

    /// <summary>Goes on with the round, the further the more has settled since the last step.</summary>
    public void Step()
    {
        long leaves = LeavesMin + ((keys.Settled - _settledAtStep) / SettledShare);
        _settledAtStep = keys.Settled;
        if (!HasWork) return;
        if (_next is null) (_next, _settledAtRound) = ([], keys.Settled);
        for (; leaves > 0 && _next is not null; leaves--) _next = keys.Live.Pack(_next, keys.Changes.FirstRevision, _block);
    }

    /// <summary>A whole round, for a state that has been built.</summary>
    public void PackAll()
    {
        (_next, _settledAtRound) = (keys.Live.Count > unpackedKeysMax ? [] : null, keys.Settled);
        while (_next is not null) Step();
    }
}
