using DEngine.Protocol.KeyValue;

namespace DEngine.Simulation.Model;

/// <summary>Models which requests are valid under a node's limits, by the rules in the manual. It shares no logic with the engine.</summary>
internal sealed record RequestModel(int KeyBytesMax, int ValueBytesMax, int OperationsMax)
{
    /// <summary>The rules that hold whatever a node's limits are.</summary>
    public static RequestModel Unlimited { get; } = new(int.MaxValue, int.MaxValue, OperationsMax: 4096);

    private int PartsMax => 4 * OperationsMax;

    /// <summary>Returns the key under which <c>dengine top</c> counts a transaction: that of its first condition, or else of its first operation.</summary>
    public static string FirstKeyOf(TxnOperation? operation) => operation switch
    {
        Txn { Conditions: [var first, ..] } => ModelState.Text(first.Keys.Start),
        Txn transaction => FirstKeyOf(transaction.Success.FirstOrDefault()),
        PutOperation put => ModelState.Text(put.Key),
        DeleteOperation delete => ModelState.Text(delete.Keys.Start),
        GetOperation get => ModelState.Text(get.Keys.Start),
        _ => "",
    };

    public bool Allows(Txn transaction) => PartsOf(transaction) <= PartsMax && Allows(transaction, OperationsMax, depth: 1);

    public bool Allows(in KeyValueCommand command) => IsKey(command.Key.Length) && Math.Max(command.Value.Length, command.Expected.Length) <= ValueBytesMax;

    public bool Allows(StoreQuery query) => query switch
    {
        StoreQuery.Ranges ranges => ranges.Queries.Count <= PartsMax && ranges.Queries.All(range => Allows(range.Keys)),
        StoreQuery.Evaluate evaluate => Allows(evaluate.Transaction),
        StoreQuery.Lease lease => !(lease.KeysAfter?.Length > KeyBytesMax),
        _ => true,
    };

    private static int PartsOf(Txn transaction) =>
        transaction.Conditions.Length + transaction.Success.Concat(transaction.Failure).Sum(step => 1 + (step is Txn nested ? PartsOf(nested) : 0));

    private static IEnumerable<TxnOperation> LeavesOf(TxnOperation operation) =>
        operation is Txn nested ? nested.Success.Concat(nested.Failure).SelectMany(LeavesOf) : [operation];

    /// <summary>Returns true if one operation of a branch may put a key that another one may put or delete.</summary>
    private static bool WritesTwice(TxnOperation[] branch)
    {
        (int Place, TxnOperation Leaf)[] leaves = [.. branch.SelectMany((step, place) => LeavesOf(step).Select(leaf => (place, leaf)))];
        return leaves.Any(one => one.Leaf is PutOperation put && leaves.Any(other => other.Place != one.Place && other.Leaf switch
        {
            PutOperation second => second.Key.Span.SequenceEqual(put.Key.Span),
            DeleteOperation delete => ModelState.Covers(delete.Keys, ModelState.Text(put.Key)),
            _ => false,
        }));
    }

    private static bool Allows(RangeOptions options) => options is
    {
        Limit: >= 1 and <= 10_000, OrderBy: <= RangeOrder.Value,
        Revision: >= 0, MinRevision: >= 0, MaxRevision: >= 0, MinCreateRevision: >= 0, MaxCreateRevision: >= 0,
    };

    private bool IsKey(int bytes) => bytes >= 1 && bytes <= KeyBytesMax;

    private bool Allows(KeyRange keys) => keys.IsSingleKey ? IsKey(keys.Start.Length) : Math.Max(keys.Start.Length, keys.End.Length) - 1 <= KeyBytesMax;

    private bool Allows(PutOperation put) => IsKey(put.Key.Length) && put.Value.Length <= (put.Options.KeepValue ? 0 : ValueBytesMax)
        && new[] { put.Options.Lease != 0, put.Options.KeepLease, put.Options.TimeToLive is not null }.Count(isSet => isSet) <= 1
        && put.Options.TimeToLive?.TotalSeconds is null or (>= 0.1 and <= 9e9);

    private bool Allows(Txn transaction, int operationsLeft, int depth)
    {
        operationsLeft -= Math.Max(transaction.Conditions.Length, Math.Max(transaction.Success.Length, transaction.Failure.Length));
        return depth <= 16 && operationsLeft >= 0 && !WritesTwice(transaction.Success) && !WritesTwice(transaction.Failure)
            && transaction.Conditions.All(condition => Allows(condition.Keys) && condition.Value.Length <= ValueBytesMax)
            && transaction.Success.Concat(transaction.Failure).All(step => step switch
            {
                PutOperation put => Allows(put),
                DeleteOperation delete => Allows(delete.Keys),
                GetOperation get => Allows(get.Keys) && Allows(get.Options),
                _ => Allows((Txn)step, operationsLeft, depth + 1),
            });
    }
}
