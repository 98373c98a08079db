using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Protocol.KeyValue;

namespace DEngine;

/// <summary>A put, delete or get, or a nested transaction. <see cref="Txn"/> makes them.</summary>
public abstract class TxnOperation
{
    private protected TxnOperation()
    {
    }
}

/// <summary>
/// A transaction: conditions, and the operations for when all of them hold and for when one does not. It has all its effects in one revision, or none.
/// Immutable. With <c>using static DEngine.Txn;</c> it reads <c>If(Value("a").Is("1")).Then(Put("a", "2")).Else(Get("a"))</c>.
/// </summary>
/// <remarks>
/// All conditions, nested ones too, look at the store as it was before the transaction. A get sees the writes before it. One branch may not put a key twice,
/// nor put and delete it.
/// </remarks>
/// <example>
/// <code>
/// using DEngine;
///
/// await using DEngineClient client = DEngineClient.Connect("127.0.0.1:9081");
///
/// // Claim the job if it has no owner. Otherwise, read the current owner.
/// Txn claim = Txn.If(Txn.Absent("jobs/7/owner"))
///     .Then(Txn.Put("jobs/7/owner", "worker-1"), Txn.Put("jobs/7/state", "running"))
///     .Else(Txn.Get("jobs/7/owner"));
///
/// TxnResult result = await client.CommitAsync(claim);
/// Console.WriteLine(result.Succeeded ? "Claimed" : $"Owned by {result.Responses[0].Entry?.ValueText}");
/// </code>
/// </example>
public sealed class Txn : TxnOperation
{
    internal Txn(TxnCondition[] conditions, TxnOperation[] success, TxnOperation[] failure) => (Conditions, Success, Failure) = (conditions, success, failure);

    internal TxnCondition[] Conditions { get; }

    internal TxnOperation[] Success { get; }

    internal TxnOperation[] Failure { get; }

    /// <summary>Neither branch writes, so it needs no entry in the log.</summary>
    internal bool IsReadOnly => Array.TrueForAll(Success, OnlyReads) && Array.TrueForAll(Failure, OnlyReads);

    /// <summary>Begins a transaction that succeeds if all conditions hold.</summary>
    public static Txn If(params IEnumerable<TxnCondition> conditions) => new(Listed(conditions), [], []);

    /// <summary>A transaction without conditions.</summary>
    public static Txn Do(params IEnumerable<TxnOperation> operations) => new([], Listed(operations), []);

    /// <summary>The value of a key, or of each key of a range. No comparison holds for a key that does not exist.</summary>
    public static TxnField<StoreBytes> Value(KeyRange keys) => new(keys, CompareTarget.Value);

    /// <summary>How often a key has been put since it was created; 0 if it does not exist.</summary>
    public static TxnField<long> Version(KeyRange keys) => new(keys, CompareTarget.Version);

    /// <summary>The revision of a key's last change; 0 if it does not exist.</summary>
    public static TxnField<long> Revision(KeyRange keys) => new(keys, CompareTarget.Revision);

    /// <summary>The revision that created a key; 0 if it does not exist.</summary>
    public static TxnField<long> CreateRevision(KeyRange keys) => new(keys, CompareTarget.CreateRevision);

    /// <summary>The lease of a key; 0 if it has none, or does not exist.</summary>
    public static TxnField<long> Lease(KeyRange keys) => new(keys, CompareTarget.Lease);

    /// <summary>The key exists, or at least one key of the range.</summary>
    public static TxnCondition Exists(KeyRange keys) => CreateRevision(keys).IsGreaterThan(0);

    /// <summary>The key does not exist, or no key of the range.</summary>
    public static TxnCondition Absent(KeyRange keys) => CreateRevision(keys).Is(0);

    /// <summary>Sets the value of a key. Without a lease or a time to live in the options, the key leaves the lease that it had.</summary>
    public static TxnOperation Put(StoreBytes key, StoreBytes value, PutOptions? options = null) =>
        new PutOperation(key.Memory, value.Memory, options ?? PutOptions.Default);

    /// <summary>The same as <see cref="Put"/>, with a value as JSON.</summary>
    public static TxnOperation PutJson<T>(StoreBytes key, T value, JsonTypeInfo<T> type, PutOptions? options = null) => Put(key, StoreBytes.Json(value, type), options);

    /// <inheritdoc cref="PutJson{T}(StoreBytes, T, JsonTypeInfo{T}, PutOptions)"/>
    [RequiresUnreferencedCode(JsonTypes.NeedsReflection), RequiresDynamicCode(JsonTypes.NeedsReflection)]
    public static TxnOperation PutJson<T>(StoreBytes key, T value, PutOptions? options = null) => Put(key, StoreBytes.Json(value), options);

    /// <inheritdoc cref="PutJson{T}(StoreBytes, T, JsonTypeInfo{T}, PutOptions)"/>
    [RequiresUnreferencedCode(JsonTypes.NeedsReflection), RequiresDynamicCode(JsonTypes.NeedsReflection)]
    public static TxnOperation PutJson<T>(StoreBytes key, T value, JsonSerializerOptions json, PutOptions? options = null) => Put(key, StoreBytes.Json(value, json), options);

    /// <summary>Deletes a key or a range.</summary>
    /// <param name="keys">What to delete.</param>
    /// <param name="withPrevious">Answer with the deleted entries, as far as one page takes them.</param>
    public static TxnOperation Delete(KeyRange keys, bool withPrevious = false) => new DeleteOperation(keys, withPrevious);

    /// <summary>Reads a key or a range.</summary>
    public static TxnOperation Get(KeyRange keys, RangeOptions? options = null) => new GetOperation(keys, options ?? RangeOptions.Default);

    /// <summary>Adds operations for when all conditions hold.</summary>
    public Txn Then(params IEnumerable<TxnOperation> operations) => new(Conditions, [.. Success, .. Listed(operations)], Failure);

    /// <summary>Adds operations for when a condition does not hold.</summary>
    public Txn Else(params IEnumerable<TxnOperation> operations) => new(Conditions, Success, [.. Failure, .. Listed(operations)]);

    internal TxnOperation[] Branch(bool succeeded) => succeeded ? Success : Failure;

    private static bool OnlyReads(TxnOperation operation) => operation is GetOperation or Txn { IsReadOnly: true };

    private static T[] Listed<T>(IEnumerable<T> items)
        where T : class
    {
        ArgumentNullException.ThrowIfNull(items);
        T[] listed = [.. items];
        return Array.IndexOf(listed, null) < 0 ? listed : throw new ArgumentException("A transaction takes no null.", nameof(items));
    }
}

/// <summary>What a put does beside setting the value. A <see cref="TimeSpan"/> converts to a time to live.</summary>
public sealed record PutOptions
{
    internal static PutOptions Default { get; } = new();

    /// <summary>The key is deleted when this lease ends; 0: none.</summary>
    public long Lease { get; init; }

    /// <summary>The key is deleted after this time, 100 ms to 9,000,000,000 s. It gets a lease of its own, which ends early if the key leaves it.</summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>The key keeps its lease. It must exist.</summary>
    public bool KeepLease { get; init; }

    /// <summary>The key keeps its value; pass an empty one. It must exist.</summary>
    public bool KeepValue { get; init; }

    /// <summary>Answer with the entry that the put replaces.</summary>
    public bool WithPrevious { get; init; }

    public static implicit operator PutOptions(TimeSpan timeToLive) => new() { TimeToLive = timeToLive };
}
