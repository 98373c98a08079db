using DEngine.Configuration;
using DEngine.Engine;
using DEngine.Protocol.KeyValue;

namespace DEngine.Store;

/// <summary>Limits the size of a response that is built entirely in memory, such as the list of all leases.</summary>
internal static class ResponseSizeLimit
{
    /// <summary>The upper limit. A message is a single block of memory, both on the node and in the client.</summary>
    public const long MessageBytesMax = 512 << 20;

    /// <summary>Divides the budget, so that a response may be an eighth of it. It is in memory twice, as objects and as a message.</summary>
    private const int BudgetDivisor = 8;

    /// <summary>Returns the size limit. However small the budget is, the limit is large enough for a page of the store and for the longest value.</summary>
    public static long BytesOf(DEngineOptions options) => Math.Clamp(
        new MemoryPlan(options, ownsProcess: true).Budget.Bytes / BudgetDivisor,
        (2L * StoreLimits.PageBytesMax) + options.Limits.MaxValueBytes, MessageBytesMax);
}
