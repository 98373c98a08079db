using DEngine.Configuration;
using DEngine.Engine;
using DEngine.Protocol.KeyValue;

namespace DEngine.Store;

/// <summary>Bounds an answer that is gathered whole, such as the list of all leases.</summary>
internal static class AnswerLimit
{
    /// <summary>A message is one block of memory, at the node and at the client.</summary>
    public const long MessageBytesMax = 512 << 20;

    /// <summary>An answer is in memory twice, as objects and as a message, and so takes a quarter of the budget.</summary>
    private const int BudgetShare = 8;

    /// <summary>However small the budget is, a page of the store fits, and so does the longest value.</summary>
    public static long BytesOf(DEngineOptions options) => Math.Clamp(
        new MemoryPlan(options, ownsProcess: true).Budget.Bytes / BudgetShare, (2L * StoreLimits.PageBytesMax) + options.Limits.MaxValueBytes, MessageBytesMax);
}
