using System.Text.Json;
using SQLitePCL;

namespace ReplicatedSqlite;

/// <summary>The reply to a command.</summary>
/// <param name="Result">What the command has returned.</param>
/// <param name="Refusal">Why it has changed nothing; null: it has been applied.</param>
internal sealed record Outcome(long Result, string? Refusal = null)
{
    public static Outcome Decode(ReadOnlyMemory<byte> reply) => JsonSerializer.Deserialize<Outcome>(reply.Span)!;

    /// <summary>Nodes compare their replies, and SQLite's own message may change with its version.</summary>
    public static Outcome OfConstraint(int code) => new(0, code switch
    {
        raw.SQLITE_CONSTRAINT_CHECK => "A CHECK constraint refuses the command.",
        raw.SQLITE_CONSTRAINT_FOREIGNKEY => "A foreign key refuses the command.",
        raw.SQLITE_CONSTRAINT_PRIMARYKEY or raw.SQLITE_CONSTRAINT_UNIQUE => "The key is taken.",
        _ => "A constraint refuses the command.",
    });

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this);
}
