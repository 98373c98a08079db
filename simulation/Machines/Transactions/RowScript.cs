using System.Globalization;
using System.Text;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Locks;

namespace DEngine.Simulation.Machines.Transactions;

/// <summary>What a <see cref="RowStatement"/> does.</summary>
internal enum RowVerb
{
    /// <summary>The caller has read the value. The database ignores this statement, so that only the lock can keep the read valid.</summary>
    Read,
    Set,
    Add,

    /// <summary>The statement succeeds in the trial, but every replica rolls back its transaction and the later ones of the same entry.</summary>
    Fail,
}

internal readonly record struct RowStatement(RowVerb Verb, int Row, ushort Value)
{
    public override string ToString() => $"{Verb}:{Row}:{Value}";
}

/// <summary>A transaction, or a write outside a transaction, as it travels in the log.</summary>
/// <param name="Id">A number that is unique in the run, or 0 for the one-letter command of an ordinary client.</param>
/// <param name="Statements">The statements, in order.</param>
internal sealed record RowScript(uint Id, List<RowStatement> Statements)
{
    /// <summary>Returns the transactions of a commit, or the one write of any other command.</summary>
    public static RowScript[] In(ReadOnlySpan<byte> command)
    {
        if (command is [var letter]) return [new RowScript(0, [new RowStatement(RowVerb.Add, letter % RowDatabase.RowCount, letter)])];
        if (!DatabaseCommand.TryRead(command, out _, out ReadOnlySpan<byte> json)) return [Parse(Encoding.ASCII.GetString(command))];
        return [.. Encoding.ASCII.GetString(json[1..^1]).Split(',').Skip(1).Select(quoted => Parse(quoted[1..^1]))];
    }

    public static byte[] CommitOf(LockRequest request, IEnumerable<RowScript> transactions) =>
        CommitCommand.Write(request, shrinks: false, transactions.Select(script => new ReadOnlyMemory<byte>(Encoding.ASCII.GetBytes($"\"{script}\""))));

    public byte[] ToWrite() => Encoding.ASCII.GetBytes(ToString());

    public override string ToString() => $"{Id}{string.Concat(Statements.Select(statement => $" {statement}"))}";

    private static RowScript Parse(string text)
    {
        string[] words = text.Split(' ');
        return new RowScript(Number(words[0]), [.. words.Skip(1).Select(word => word.Split(':')).Select(
            parts => new RowStatement(Enum.Parse<RowVerb>(parts[0]), (int)Number(parts[1]), (ushort)Number(parts[2])))]);

        static uint Number(string digits) => uint.Parse(digits, CultureInfo.InvariantCulture);
    }
}
