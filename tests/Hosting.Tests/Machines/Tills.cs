using System.Text.Json.Serialization;
using DEngine.Core.StateMachine;

namespace DEngine.Tests.Releases;

// The two releases that docs/guides/releases.md shows.

[JsonDerivedType(typeof(Refund), "refund")]
internal abstract record FirstCommand
{
    internal sealed record Refund(int Cents, string? Reason = null) : FirstCommand;
}

internal sealed record FirstBooks(int Refunded);

/// <summary>Throws on a refund without a reason.</summary>
internal sealed class FirstTill(int version = 1) : JsonStateMachine<FirstBooks, FirstCommand, int>(new(0), version)
{
    protected override (FirstBooks, int) Apply(FirstBooks books, FirstCommand command, ApplyContext context)
    {
        var refund = (FirstCommand.Refund)command;
        return refund.Reason!.Length > 100 ? (books, books.Refunded) : (new(books.Refunded + refund.Cents), books.Refunded + refund.Cents);
    }
}

[JsonDerivedType(typeof(Refund), "refund")]
[JsonDerivedType(typeof(SetLimit), "limit")]
internal abstract record Command;

internal sealed record Refund(int Cents, string? Reason = null) : Command;

internal sealed record SetLimit(int Cents) : Command;

internal sealed record Books(int Refunded, int Limit = 10_000);

/// <summary>Adds a command and a state property, and accepts a refund without a reason.</summary>
internal sealed class Till(int version = 2, bool keepsOldBehavior = true) : JsonStateMachine<Books, Command, int>(new(0), version)
{
    protected override (Books, int) Apply(Books books, Command command, ApplyContext context) => command switch
    {
        SetLimit limit => (books with { Limit = limit.Cents }, books.Refunded),
        Refund refund when (context.Version < 2 && keepsOldBehavior ? refund.Reason!.Length : refund.Reason?.Length) > 100 => (books, books.Refunded),
        Refund refund when context.Version >= 2 && refund.Cents > books.Limit => (books, books.Refunded),
        Refund refund => (books with { Refunded = books.Refunded + refund.Cents }, books.Refunded + refund.Cents),
        _ => throw new NotSupportedException(),
    };
}
