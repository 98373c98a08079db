namespace DEngine.Core.StateMachine.Locks;

/// <summary>The part of a <see cref="CommitCommand"/> that is shown to operators. Reading it allocates nothing.</summary>
internal readonly ref struct CommitContents(ReadOnlySpan<byte> transactions)
{
    /// <summary>The JSON array of the transactions, without its opening bracket.</summary>
    public ReadOnlySpan<byte> Transactions { get; } = transactions;

    /// <summary>Whether any transaction has a statement, whose SQL is a string. Transactions that have only read are logged without any.</summary>
    public bool HasWrites => Transactions.Contains((byte)'"');

    /// <summary>Reads the JSON of a database's command. Returns false if the command is not a commit.</summary>
    public static bool TryRead(ReadOnlySpan<byte> command, ReadOnlySpan<byte> json, out CommitContents contents)
    {
        // The lock's request comes first, and Base64 has no commas.
        bool isCommit = command.StartsWith("$commit"u8);
        contents = isCommit ? new CommitContents(json[(json.IndexOf((byte)',') + 1)..]) : default;
        return isCommit;
    }
}
