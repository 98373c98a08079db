using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Quotas;

namespace DEngine.Protocol.Client;

/// <summary>
/// Gives a full write queue a quarter more capacity for lease renewals, because otherwise a flood of puts would make everyone lose their locks. A quota change
/// may use that capacity too, because it is what ends the flood.
/// </summary>
internal static class RenewalReserve
{
    public static bool IsFor(ReadOnlySpan<byte> command)
    {
        _ = CallerMark.Take(ref command);
        return StoreCommand.IsRenewal(command) || QuotaCommand.TryRead(command) is not null;
    }

    /// <summary>Returns the higher limit on requests or bytes that applies to renewals.</summary>
    public static long With(long limit) => limit > long.MaxValue / 2 ? limit : limit + ((limit + 3) / 4);

    /// <summary>Returns true if a queue must reject a command. An empty queue accepts a command of any size.</summary>
    public static bool IsFull(int count, long bytes, int countMax, long bytesMax, int moreBytes, bool isRenewal) =>
        count >= (isRenewal ? With(countMax) : countMax) || (count > 0 && bytes + moreBytes > (isRenewal ? With(bytesMax) : bytesMax));
}
