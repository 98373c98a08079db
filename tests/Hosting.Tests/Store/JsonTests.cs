using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace DEngine.Hosting.Tests.Store;

public sealed partial class JsonTests(CoordinationNode node) : IClassFixture<CoordinationNode>
{
    private static readonly Person Ada = new("Ada", 36);
    private static readonly JsonSerializerOptions Snake = new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    private readonly IKeyValueClient _store = node.Store;
    private readonly string _key = $"{Guid.NewGuid():N}";

    [Theory]
    [InlineData("""{"name":"Ada","age":36}""", "utf-8", false)]
    [InlineData("""{"Name":"Ada","AGE":"36"}""", "utf-8", true)]
    [InlineData("{\r\n  // who\r\n  \"name\": \"Ada\",\r\n  \"age\": 36,\r\n}\r\n", "utf-16", true)]
    [InlineData("""{"name":"Ada","age":36}""", "utf-16BE", true)]
    public async Task Json_is_read_in_any_encoding_and_casing_and_with_comments_and_trailing_commas(string json, string encodingName, bool hasMark)
    {
        Encoding encoding = Encoding.GetEncoding(encodingName);
        await _store.PutAsync(_key, (byte[])[.. hasMark ? encoding.Preamble : [], .. encoding.GetBytes(json)]);

        Assert.Equal(Ada, (await _store.GetJsonAsync<Person>(_key))?.Value);
        Assert.Equal(Ada, (await _store.GetJsonAsync(_key, People.Default.Person))?.Value);
        Assert.Equal(Ada, (await _store.GetJsonAsync<Person>(_key, Snake))?.Value);
    }

    [Fact]
    public async Task Json_is_written_in_the_released_format_unless_options_override_it()
    {
        await _store.PutJsonAsync(_key, Ada);
        Assert.Equal("""{"Name":"Ada","Age":36}""", (await _store.GetAsync(_key))?.ValueText);
        await _store.PutJsonAsync(_key, Ada, JsonSerializerOptions.Web);
        Assert.Equal("""{"name":"Ada","age":36}""", (await _store.GetAsync(_key))?.ValueText);
    }

    [Fact]
    public async Task Names_that_differ_only_in_case_stay_apart()
    {
        await _store.PutJsonAsync(_key, new Twins { Id = 1, ID = 2 });
        Twins twins = (await _store.GetJsonAsync<Twins>(_key))!.Value;
        JsonNode tree = (await _store.GetJsonAsync<JsonNode>(_key))!.Value;
        Assert.Equal((1, 2, 1, 2), (twins.Id, twins.ID, (int)tree["Id"]!, (int)tree["ID"]!));
    }

    [Fact]
    public async Task A_nested_JsonNode_keeps_its_names_and_a_property_that_would_be_missed_because_of_its_case_is_an_error()
    {
        await _store.PutAsync(_key, """[{"Body":{"id":1,"ID":2},}]""");
        JsonObject body = (await _store.GetJsonAsync<Letter[]>(_key))!.Value[0].Body;
        Assert.Equal((1, 2), ((int)body["id"]!, (int)body["ID"]!));

        await _store.PutAsync(_key, """[{"body":{}}]""");
        Assert.Contains("\"body\" instead of \"Body\"",
            (await Assert.ThrowsAsync<JsonException>(() => _store.GetJsonAsync<Letter[]>(_key).AsTask())).Message, StringComparison.Ordinal);
        Assert.NotNull((await _store.GetJsonAsync<Letter[]>(_key, JsonSerializerOptions.Web))!.Value[0].Body);
    }

    [Theory]
    [InlineData("[1]")]
    [InlineData("Ada")]
    [InlineData("")]
    public async Task An_error_names_the_key(string value)
    {
        await _store.PutAsync(_key + "\n", value);
        JsonException error = await Assert.ThrowsAsync<JsonException>(() => _store.GetJsonAsync<Person>(_key + "\n").AsTask());
        Assert.Contains($"\"{_key}?\"", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Transactions_ranges_and_watches_support_JSON()
    {
        await using KeyWatch watch = await _store.OpenWatchAsync(KeyRange.Prefix(_key), CancellationToken.None);
        TxnResult result = await _store.CommitAsync(
            Txn.Do(Txn.PutJson(_key + "1", Ada, TimeSpan.FromHours(1)), Txn.PutJson(_key + "2", Ada, People.Default.Person), Txn.Get(_key + "1")),
            CancellationToken.None);

        Assert.Equal(Ada, result.Responses[2].Entry?.Json<Person>());
        Assert.Equal([Ada, Ada], await _store.ScanAllAsync(KeyRange.Prefix(_key), CancellationToken.None).Select(entry => entry.Json<Person>()).ToArrayAsync());
        Assert.Equal([(Ada, true), (Ada, false)], (await watch.FirstAsync()).Events.Select(change => (change.Entry.Json<Person>(), change.Entry.Lease != 0)));
    }

    internal sealed record Person(string Name, int Age);

    internal sealed record Letter(JsonObject Body);

    internal sealed class Twins
    {
        public int Id { get; set; }

        public int ID { get; set; }
    }

    [JsonSerializable(typeof(Person))]
    internal sealed partial class People : JsonSerializerContext;
}
