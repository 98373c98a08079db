using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Tests.PropertyTests.Snapshots;

/// <summary>A pass of the scrub reads each snapshot from the device once, oldest first, in pieces and at its rate. It reports each damage once.</summary>
internal sealed class ScrubModel(TroubledDisk disk, DirectoryModel directory, ScrubLimits limits, TimeSpan start)
{
    private KeptFile? _file;
    private int _offset;
    private long _newestAtBegin;
    private TimeSpan _passBegan = start + limits.Interval;

    public TimeSpan NextAt { get; private set; } = start + limits.Interval;

    public void Judge(ScrubStep step, SnapshotResult? result, TimeSpan now)
    {
        if (_file is null || _offset == _file.Offer.Bytes.Length || _file.IsKnownDamaged || !directory.Whole.ContainsValue(_file))
        {
            long done = _file?.Offer.Index ?? 0;
            (_file, _offset) = (directory.Whole.Values.FirstOrDefault(file => file.Offer.Index > done && !file.IsKnownDamaged), 0);
            if (done == 0) _newestAtBegin = directory.Whole.Values.LastOrDefault()?.Offer.Index ?? 0;

            // Snapshots that are younger than the pass may wait for the next one.
            if (step.EndsPass && _file?.Offer.Index > _newestAtBegin) _file = null;
            Promise.Holds(_file is null || disk.HasDroppedCache, "the scrub reads from the device");
        }

        if (_file is null)
        {
            Promise.Same((step, result), (ScrubStep.Nothing, null), "the last step of a scrub");
            NextAt = _passBegan = new TimeSpan(Math.Max(now.Ticks, (_passBegan + limits.Interval).Ticks));
            return;
        }

        int end = _file.Offer.Image.EndBeyond(Math.Min(_offset + limits.PieceBytes, _file.Offer.Bytes.Length));
        bool isDamaged = _file.BadChunk >= _offset && _file.BadChunk < end;
        if (isDamaged) end = _file.BadChunk!.Value;
        bool isNeeded = isDamaged && !directory.HasDecidedBeyond(_file.Offer.Index);
        Promise.Same(
            (step.Bytes, step.EndsPass, step.Damage.Length > 0, step.DamagedSnapshot.Last, result is SnapshotResult.Scrubbed),
            (end - _offset, false, isDamaged, isNeeded ? _file.Offer.Id.Last : LogPosition.Origin, isNeeded),
            "a step of the scrub (bytes, end of the pass, damage, snapshot to replace, told)");
        if (isDamaged) directory.OnDamageFound(_file);
        NextAt = now + TimeSpan.FromSeconds((double)step.Bytes / limits.BytesPerSecond);
        _offset = end;
    }
}
