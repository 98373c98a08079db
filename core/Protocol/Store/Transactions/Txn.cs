using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Protocol.KeyValue;

namespace DEngine;

/// <summary>An operation in a transaction: a put, a delete, a get or a nested transaction. Create one with the static methods of <see cref="Txn"/>.</summary>
public abstract class TxnOperation
{
    private protected TxnOperation()
    {
    }
}

/// <summary>
/// An immutable transaction: a list of conditions, the operations to run if all of them are true, and the operations to run otherwise. All its changes are
/// applied atomically, in one revision. With <c>using static DEngine.Txn;</c>, you can write <c>If(Value("a").Is("1")).Then(Put("a", "2")).Else(Get("a"))</c>.
/// </summary>
/// <remarks>
/// All conditions, including nested ones, are evaluated against the store as it was before the transaction. A get sees the writes that precede it. A branch
/// must not put the same key twice, or both put and delete it.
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

    /// <summary>Whether neither branch writes, so that the transaction needs no log entry.</summary>
    internal bool IsReadOnly => Array.TrueForAll(Success, OnlyReads) && Array.TrueForAll(Failure, OnlyReads);

    /// <summary>
    /// Creates a transaction that succeeds if all the specified conditions are true. Add its operations with <see cref="Then"/> and <see cref="Else"/>.
    /// </summary>
    public static Txn If(params IEnumerable<TxnCondition> conditions) => new(Listed(conditions), [], []);

    /// <summary>Creates a transaction that runs the specified operations unconditionally.</summary>
    public static Txn Do(params IEnumerable<TxnOperation> operations) => new([], Listed(operations), []);

    /// <summary>Starts a condition on the value of a key, or of every key in a range. Every comparison is false for a key that does not exist.</summary>
    public static TxnField<StoreBytes> Value(KeyRange keys) => new(keys, CompareTarget.Value);

    /// <summary>Starts a condition on a key's version: the number of puts since the key was created, or 0 if it does not exist.</summary>
    public static TxnField<long> Version(KeyRange keys) => new(keys, CompareTarget.Version);

    /// <summary>Starts a condition on the revision at which a key was last modified, which is 0 if the key does not exist.</summary>
    public static TxnField<long> Revision(KeyRange keys) => new(keys, CompareTarget.Revision);

    /// <summary>Starts a condition on the revision at which a key was created, which is 0 if the key does not exist.</summary>
    public static TxnField<long> CreateRevision(KeyRange keys) => new(keys, CompareTarget.CreateRevision);

    /// <summary>Starts a condition on a key's lease ID, which is 0 if the key has no lease or does not exist.</summary>
    public static TxnField<long> Lease(KeyRange keys) => new(keys, CompareTarget.Lease);

    /// <summary>Creates a condition that is true if the key exists, or if the range contains at least one key.</summary>
    public static TxnCondition Exists(KeyRange keys) => CreateRevision(keys).IsGreaterThan(0);

    /// <summary>Creates a condition that is true if the key does not exist, or if the range contains no keys.</summary>
    public static TxnCondition Absent(KeyRange keys) => CreateRevision(keys).Is(0);

    /// <summary>
    /// Creates an operation that sets the value of a key. The key is detached from its current lease, unless the options specify that lease or keep it.
    /// </summary>
    public static TxnOperation Put(StoreBytes key, StoreBytes value, PutOptions? options = null) =>
        new PutOperation(key.Memory, value.Memory, options ?? PutOptions.Default);

    /// <summary>
    /// Creates an operation that sets a key to a value serialized as JSON with the specified type metadata. The key is detached from its current lease, unless
    /// the options specify that lease or keep it.
    /// </summary>
    public static TxnOperation PutJson<T>(StoreBytes key, T value, JsonTypeInfo<T> type, PutOptions? options = null) =>
        Put(key, StoreBytes.Json(value, type), options);

    /// <summary>
    /// Creates an operation that sets a key to a value serialized as JSON with the default serializer options, using reflection. The key is detached from its
    /// current lease, unless the options specify that lease or keep it.
    /// </summary>
    [RequiresUnreferencedCode(JsonTypes.NeedsReflection), RequiresDynamicCode(JsonTypes.NeedsReflection)]
    public static TxnOperation PutJson<T>(StoreBytes key, T value, PutOptions? options = null) => Put(key, StoreBytes.Json(value), options);

    /// <summary>
    /// Creates an operation that sets a key to a value serialized as JSON with the specified serializer options. The key is detached from its current lease,
    /// unless the options specify that lease or keep it.
    /// </summary>
    [RequiresUnreferencedCode(JsonTypes.NeedsReflection), RequiresDynamicCode(JsonTypes.NeedsReflection)]
    public static TxnOperation PutJson<T>(StoreBytes key, T value, JsonSerializerOptions json, PutOptions? options = null) =>
        Put(key, StoreBytes.Json(value, json), options);

    /// <summary>Creates an operation that deletes a key or a range of keys.</summary>
    /// <param name="keys">The key or range to delete.</param>
    /// <param name="withPrevious">Whether to return the deleted entries, up to one page of them.</param>
    /// <exception cref="InvalidRequestException">The range is an empty prefix. To delete every key, use <see cref="KeyRange.All"/>.</exception>
    public static TxnOperation Delete(KeyRange keys, bool withPrevious = false) => new DeleteOperation(keys.ForDeletion(), withPrevious);

    /// <summary>Creates an operation that reads a key or a range of keys.</summary>
    public static TxnOperation Get(KeyRange keys, RangeOptions? options = null) => new GetOperation(keys, options ?? RangeOptions.Default);

    /// <summary>Returns a copy of the transaction with additional operations that run if all conditions are true.</summary>
    public Txn Then(params IEnumerable<TxnOperation> operations) => new(Conditions, [.. Success, .. Listed(operations)], Failure);

    /// <summary>Returns a copy of the transaction with additional operations that run if any condition is false.</summary>
    public Txn Else(params IEnumerable<TxnOperation> operations) => new(Conditions, Success, [.. Failure, .. Listed(operations)]);

    internal TxnOperation[] Branch(bool succeeded) => succeeded ? Success : Failure;

    private static bool OnlyReads(TxnOperation operation) => operation is GetOperation or Txn { IsReadOnly: true };

    private static T[] Listed<T>(IEnumerable<T> items)
        where T : class
    {
        ArgumentNullException.ThrowIfNull(items);
        T[] listed = [.. items];
        return Array.IndexOf(listed, null) < 0 ? listed
            : throw new ArgumentException("A transaction cannot contain a null condition or operation.", nameof(items));
    }
}

/// <summary>Options for a put. A <see cref="TimeSpan"/> converts implicitly to options with that time to live (TTL).</summary>
public sealed record PutOptions
{
    internal static PutOptions Default { get; } = new();

    /// <summary>Gets the ID of the lease to attach the key to, or 0 for no lease. The key is deleted when the lease ends.</summary>
    public long Lease { get; init; }

    /// <summary>
    /// Gets the time to live (TTL) after which the key is deleted, from 100 ms to 9,000,000,000 seconds, or null for no TTL. The key gets its own lease, which
    /// ends early if the key is detached from it.
    /// </summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>Gets whether the key keeps its current lease. The key must already exist.</summary>
    public bool KeepLease { get; init; }

    /// <summary>Gets whether the key keeps its current value. The key must already exist, and the put must specify an empty value.</summary>
    public bool KeepValue { get; init; }

    /// <summary>Gets whether the response includes the entry that the put replaces.</summary>
    public bool WithPrevious { get; init; }

    /// <summary>Converts a duration to put options with that time to live (TTL).</summary>
    public static implicit operator PutOptions(TimeSpan timeToLive) => new() { TimeToLive = timeToLive };
}
