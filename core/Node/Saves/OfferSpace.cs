using DEngine.Core.DiskSpace;
using DEngine.Core.Nodes.Machines;
using DEngine.Core.Output;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>A peer needs a snapshot, but the leader has no disk space for the copy of its durable state machines.</summary>
/// <param name="NeededBytes">An estimate of the free space that the leader needs.</param>
/// <param name="FreeBytes">The free space that it has.</param>
internal sealed record OfferLacksSpace(long NeededBytes, long FreeBytes) : NodeEvent;

/// <summary>
/// Decides whether the disk has space for an offer, which is the state that a leader prepares to send to a peer. An offer copies the durable state machines
/// to a scratch file (D7), and their size is only an estimate of the size of that copy. If the estimate is too low, the copy stops when the free space reaches
/// its floor, the number of bytes that it must leave free. Because the estimate may also be too high, a copy is occasionally tried anyway. Such a probe uses
/// only space that no write needs.
/// </summary>
internal sealed class OfferSpace(FreeSpace space, MachineManager? machines, INodeObserver observer, TimeSpan retryInterval, StepLimits limits)
{
    /// <summary>A copy up to this size has no floor, because it takes no more space than a few entries.</summary>
    private const int SmallCopyBytes = 1 << 20;

    private const int DoublingsMax = 6;

    /// <summary>
    /// How much free space must be left beyond the estimated copy and its floor. It is the surplus with which the last copy failed anyway, plus a margin, and
    /// applies until the next probe is due.
    /// </summary>
    private long _requiredSurplus;
    private long _surplusAtBegin;
    private int _failures;

    /// <summary>When a copy is tried despite the estimate, or null if no offer is waiting for space.</summary>
    private TimeSpan? _probeAt;
    private TimeSpan _reportAt;

    /// <summary>Returns whether an offer may begin now, and its <see cref="StateOffer.FloorBytes"/>.</summary>
    public bool TryBegin(TimeSpan now, out long floorBytes)
    {
        floorBytes = 0;
        long copyBytes = machines?.DurableBytes ?? 0;
        if (copyBytes <= limits.Of(StepLimit.SmallCopyBytes, SmallCopyBytes) || space.Bytes is not { } freeBytes) return true;
        DiskFloors floors = space.Floors;
        long surplus = freeBytes - copyBytes - floors.TransferCopy, probeFloor = Math.Max(floors.Urgent, floors.TransferCopy);
        _probeAt ??= now + (retryInterval * (1 << Math.Min(_failures, DoublingsMax)));
        bool isProbeDue = now >= _probeAt;
        bool fits = surplus >= (isProbeDue ? 0 : _requiredSurplus);
        if (fits || (isProbeDue && freeBytes > probeFloor))
        {
            (floorBytes, _surplusAtBegin, _probeAt) = (fits ? floors.TransferCopy : probeFloor, surplus, null);
            return true;
        }

        if (now >= _reportAt)
        {
            _reportAt = now + TimeSpan.FromMinutes(1);
            observer.OnEvent(new OfferLacksSpace(copyBytes + floors.TransferCopy + _requiredSurplus, freeBytes));
        }

        return false;
    }

    public void OnMeasured(StateOffer offer)
    {
        if (!offer.Id.IsNone) (_failures, _requiredSurplus) = (0, 0);
        if (!offer.HasLackedSpace || offer.FloorBytes == 0) return;
        _failures++;
        if (_surplusAtBegin >= 0) _requiredSurplus = _surplusAtBegin + space.Floors.ReserveBytes;
    }
}
