using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Selects the operations of a transaction that run. All conditions are evaluated against one state, before anything changes. The event loop does this for a
/// transaction that writes, and a reader does it for a read-only transaction.
/// </summary>
internal sealed class TxnSteps
{
    private readonly TreeView _live;
    private readonly IValueReader _values;
    private int _keys;
    private long _bytes;

    public TxnSteps(Txn transaction, TreeView live, IValueReader values)
    {
        (_live, _values) = (live, values);
        Succeeded = Choose(transaction);
    }

    public bool Succeeded { get; }

    /// <summary>The selected operations, by step. See <see cref="TxnOutcome"/>.</summary>
    public List<TxnOperation> Operations { get; } = [];

    /// <summary>The numbers for the reply, by step. Those of puts and deletes are filled in when they run.</summary>
    public List<long> Numbers { get; } = [];

    /// <summary>Whether the transaction has exceeded its limit on visited keys or stored bytes, in which case its results are incomplete.</summary>
    public bool IsTooLarge { get; private set; }

    /// <summary>The work done so far, in the unit of <see cref="StoreEngine.Work"/>.</summary>
    public long Work => Operations.Count + _keys + (_bytes >> 10);

    /// <summary>Returns the live records of a range, until the transaction reaches its limit on visited keys.</summary>
    public IEnumerable<Row> Visit(KeyRange keys) => TreeReader.Range(_live, keys).TakeWhile(_ => !(IsTooLarge |= ++_keys > StoreLimits.KeysPerRevisionMax));

    /// <summary>Counts the existing values that the transaction's puts keep, and returns the records whose values it may read within its limit.</summary>
    public List<Row> KeptValues()
    {
        List<Row> kept = [];
        foreach (TxnOperation operation in Operations)
        {
            if (operation is PutOperation { Options.KeepValue: true } put && TreeReader.Find(_live, put.Key.Span) is { } record && MayLoad(record))
                kept.Add(record);
        }

        return kept;
    }

    /// <summary>Counts a stored value that is about to be read. Returns false if the transaction has exceeded its limits.</summary>
    private bool MayLoad(Row record)
    {
        IsTooLarge |= _bytes >= StoreLimits.StoredBytesMax;
        if (!IsTooLarge) _bytes += record.ValueLength;
        return !IsTooLarge;
    }

    private static bool Fits(int order, CompareResult result) => result switch
    {
        CompareResult.Equal => order == 0,
        CompareResult.Greater => order > 0,
        CompareResult.Less => order < 0,
        _ => order != 0,
    };

    private bool Choose(Txn transaction)
    {
        bool succeeded = true;
        foreach (TxnCondition condition in transaction.Conditions) succeeded = succeeded && Holds(condition);
        foreach (TxnOperation operation in transaction.Branch(succeeded))
        {
            int step = Operations.Count;
            Operations.Add(operation);
            Numbers.Add(0);
            if (operation is Txn nested && Choose(nested)) Numbers[step] = 1;
        }

        return succeeded;
    }

    private bool Holds(TxnCondition condition)
    {
        if (condition.Keys.IsSingleKey) return Holds(condition, TreeReader.Find(_live, condition.Keys.Start.Span));
        bool isEmpty = true;
        foreach (Row record in Visit(condition.Keys))
        {
            if (!Holds(condition, record)) return false;
            isEmpty = false;

            // This is the condition of Txn.Exists, which holds for every existing key, so one key is enough.
            if (condition is { Target: CompareTarget.CreateRevision, Result: CompareResult.Greater, Number: 0 }) break;
        }

        return !isEmpty || Holds(condition, null);
    }

    private bool Holds(TxnCondition condition, Row? record)
    {
        if (condition.Target == CompareTarget.Value)
            return record is { } found && MayLoad(found) && Fits(_values.Load(found).Span.SequenceCompareTo(condition.Value.Span), condition.Result);
        RecordMetadata facts = record?.Facts ?? default;
        long number = condition.Target switch
        {
            CompareTarget.Version => facts.Version,
            CompareTarget.CreateRevision => facts.CreateRevision,
            CompareTarget.Revision => facts.ModifyRevision,
            _ => facts.Lease,
        };
        return Fits(number.CompareTo(condition.Number), condition.Result);
    }
}
