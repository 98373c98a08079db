using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Quotas;

namespace DEngine.Protocol.Client;

/// <summary>
/// A queue of writes that is full has a quarter more room for renewals of leases. Else a flood of puts would cost everyone's locks. A change of a quota may use
/// that room too, because it is what ends the flood.
/// </summary>
internal static class RenewalReserve
{
    public static bool IsFor(ReadOnlySpan<byte> command)
    {
        _ = CallerMark.Take(ref command);
        return StoreCommand.IsRenewal(command) || QuotaCommand.TryRead(command) is not null;
    }

    /// <summary>A limit of requests or bytes, as it is for renewals.</summary>
    public static long With(long limit) => limit > long.MaxValue / 2 ? limit : limit + ((limit + 3) / 4);

    /// <summary>Whether a queue refuses a command. An empty one takes any.</summary>
    public static bool IsFull(int count, long bytes, int countMax, long bytesMax, int moreBytes, bool isRenewal) =>
        count >= (isRenewal ? With(countMax) : countMax) || (count > 0 && bytes + moreBytes > (isRenewal ? With(bytesMax) : bytesMax));
}
