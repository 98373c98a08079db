using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using DEngine.Core.StateMachine.Json;
using DEngine.Protocol.Identity;

namespace DEngine.Core.Tests.StateMachine.Json;

/// <summary>The options that docs/guides/state-machines.md gives for the move from reflection to a generated context.</summary>
public sealed partial class GeneratedContextTests
{
    private static readonly JsonSerializerOptions Options =
        new(LibraryJson.Default.Options) { Converters = { new JsonStringEnumConverter<Genre>(allowIntegerValues: false) } };

    private static readonly Loans Some = new([new("Emma", (3, 7)), new("Odes", (1, 2), Genre.Poetry)]);

    internal enum Genre
    {
        Novel,
        Poetry,
    }

    [Fact]
    public void The_context_stores_and_reads_what_reflection_has_stored()
    {
        string stored = Format(null).Text(Some);
        Assert.Equal(stored, Format(Options).Text(Some));
        Assert.Equal<Loan>(Some.All, Format(Options).Restore(stored).All);
    }

    [Fact]
    public void Reflection_and_the_context_both_reject_an_unnamed_enum_value_with_an_explanation() => Assert.All([null, Options], options => Assert.Contains(
        "an enum value without a name",
        Assert.Throws<NotSupportedException>(
            () => Format(options).WriteReply(new([new("Emma", (3, 7), (Genre)77)]), FeatureLevel.Newest, isStrict: true)).Message,
        StringComparison.Ordinal));

    private static JsonFormat<Loans> Format(JsonSerializerOptions? options) => Documents.Format(new Loans([]), version: 1, options);

    internal sealed record Loan(string Title, (int Row, int Shelf) Place, Genre Genre = Genre.Novel);

    internal sealed record Loans(ImmutableList<Loan> All);

    [JsonSourceGenerationOptions(IncludeFields = true)]
    [JsonSerializable(typeof(Loans))]
    internal sealed partial class LibraryJson : JsonSerializerContext;
}
