namespace DEngine.Server.Tests.Torture.Checking;

/// <summary>One version of a key. <c>Value</c> holds a tag, which is a short text that identifies the value (see <c>Values.TagOf</c>).</summary>
internal sealed record Row(string Key, string Value, long Revision, long CreateRevision, long Version, long Lease)
{
    public static Row Of(KeyValueEntry entry) =>
        new(entry.KeyText, Values.TagOf(entry.Value.Span), entry.Revision, entry.CreateRevision, entry.Version, entry.Lease);

    public override string ToString() => $"{Key}={Value}@{Revision} created {CreateRevision} v{Version}{(Lease == 0 ? "" : $" lease {Lease}")}";
}

/// <summary>One event of a watch. A deletion has no row in <paramref name="Now"/>.</summary>
internal sealed record Change(string Key, Row? Now, Row? Previous = null)
{
    public static Change Of(KeyEvent change) =>
        new(change.Entry.KeyText, change.Type == KeyEventType.Put ? Row.Of(change.Entry) : null, change.Previous is { } previous ? Row.Of(previous) : null);

    public override string ToString() => (Now is null ? $"delete {Key}" : $"put {Now}") + (Previous is null ? "" : $" over {Previous}");
}
