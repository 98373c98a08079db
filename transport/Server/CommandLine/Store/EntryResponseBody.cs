namespace DEngine.Server.CommandLine.KeyValue;

/// <summary>This record and the following ones hold the fields that the commands read from the HTTP API's key-value responses.</summary>
internal sealed record PutResponseBody(long Revision);

internal sealed record ConditionalResponseBody(bool Succeeded, long Revision, long Deleted, bool? More = null);

internal sealed record CompactResponseBody(long CompactRevision);

internal sealed record EntryResponseBody(string Key, string? Value, long Revision, string? Encoding, string? KeyEncoding)
{
    public byte[] KeyBytes => Bytes(Key, KeyEncoding);

    public byte[] ValueBytes => Bytes(Value, Encoding);

    public static byte[] Bytes(string? text, string? encoding) =>
        text is null ? [] : encoding == "base64" ? Convert.FromBase64String(text) : System.Text.Encoding.UTF8.GetBytes(text);

    /// <summary>Prints the key, a tab and the value, or only the key if the response has no values.</summary>
    public void WriteLine(Terminal terminal)
    {
        terminal.Write(KeyBytes, Value is null ? "" : "\t");
        terminal.Write(ValueBytes, Environment.NewLine);
    }
}

internal sealed record ScanResponseBody(IReadOnlyList<EntryResponseBody> Entries, long Revision, bool More);
