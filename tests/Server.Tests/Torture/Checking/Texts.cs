using System.Text;
using DEngine.Protocol.KeyValue;

namespace DEngine.Server.Tests.Torture.Checking;

/// <summary>Formats requests and responses as text. The checker compares a response's text with the model's, and a failure shows both.</summary>
internal static class Texts
{
    public static string List<T>(IEnumerable<T> items) => $"[{string.Join(", ", items)}]";

    public static string Branch(bool succeeded, IEnumerable<string> responses) => (succeeded ? "then" : "else") + List(responses);

    public static string Put(IEnumerable<Row> previous) => $"put {List(previous)}";

    public static string Deleted(long count, IEnumerable<Row> previous) => $"deleted {count} {List(previous)}";

    /// <summary>The count is left out unless it was asked for, because etcd's API always has it.</summary>
    public static string Page(RangeOptions options, IEnumerable<Row> rows, bool more, long? count) =>
        options.CountOnly ? $"count {count}" : $"read {List(rows)}{(more ? " and more" : "")}{(options.WithCount ? $" of {count}" : "")}";

    public static string Event(long revision, Change change) => $"{revision}: {change}";

    public static string Of(Txn request, TxnResult result)
    {
        TxnOperation[] operations = request.Branch(result.Succeeded);
        return Branch(result.Succeeded, result.Responses.Select((response, i) => (response.Kind, operations.ElementAtOrDefault(i)) switch
        {
            (TxnResponseKind.Put, PutOperation) => Put(response.Entries.Select(Row.Of)),
            (TxnResponseKind.Delete, DeleteOperation) => Deleted(response.Deleted, response.Entries.Select(Row.Of)),
            (TxnResponseKind.Get, GetOperation get) => Page(get.Options, response.Entries.Select(Row.Of), response.More, response.Count),
            (TxnResponseKind.Txn, Txn nested) => Of(nested, response.Nested!),
            _ => $"a {response.Kind} that was not asked for",
        }));
    }

    public static string Of(TxnOperation operation) => operation switch
    {
        PutOperation put => $"put {Of(put.Key)}={Values.TagOf(put.Value.Span)} {Differences(put.Options, new())}",
        DeleteOperation delete => $"delete {Of(delete.Keys)}{(delete.WithPrevious ? " WithPrevious" : "")}",
        GetOperation get => $"get {Of(get.Keys)} {Differences(get.Options, new())}",
        Txn { Conditions: [], Success: [var only] } => Of(only),
        Txn txn => $"if {List(txn.Conditions.Select(Of))} then {List(txn.Success.Select(Of))} else {List(txn.Failure.Select(Of))}",
        _ => throw new ArgumentOutOfRangeException(nameof(operation)),
    };

    public static string Of(KeyWatchOptions options) => Differences(options, new());

    public static string Of(KeyRange keys) => keys.IsSingleKey ? Of(keys.Start) : $"{Of(keys.Start)}..{Of(keys.End)}";

    public static string Of(ReadOnlyMemory<byte> key) => Encoding.UTF8.GetString(key.Span);

    private static string Of(TxnCondition condition) =>
        $"{condition.Target} of {Of(condition.Keys)} {condition.Result} "
        + $"{(condition.Target == CompareTarget.Value ? Values.TagOf(condition.Value.Span) : condition.Number)}";

    /// <summary>The members of a record that are not at their default.</summary>
    private static string Differences<T>(T options, T defaults)
    {
        string[] separators = ["{ ", ", ", " }"];
        var changed = $"{options}".Split(separators, StringSplitOptions.None).Except($"{defaults}".Split(separators, StringSplitOptions.None));
        return $"({string.Join(", ", changed)})";
    }
}
