using System.Text;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Toml;

namespace DEngine.Hosting.Tests.Configuration;

/// <summary>Tests files that are spelled unusually, or are not valid TOML.</summary>
public sealed class SyntaxTests : IDisposable
{
    private readonly ConfigurationDirectory _place = new();

    public void Dispose() => _place.Dispose();

    [Theory]
    [InlineData("cluster_id = 'blue'", "blue")]
    [InlineData("\"cluster_id\" = \"\\x62lu\\u0065\"", "blue")]
    [InlineData("cluster_id = \"\"\"\nbl\\ \nue\"\"\"", "blue")]
    [InlineData("cluster_id = 'blue' # caf\uFFFD", "blue")]
    public void A_file_from_Windows_reads_like_any_other(string line, string expected)
    {
        File.WriteAllText(_place.PathOf("n1.toml"), _place.Cluster(line).ReplaceLineEndings("\r\n"), new UTF8Encoding(encoderShouldEmitUTF8Identifier: true));
        ConfigurationResult result = ConfigurationDirectory.LoadPath(_place.PathOf("n1.toml"));
        Assert.Empty(result.Mistakes);
        Assert.Equal(expected, result.Options!.Cluster.ClusterId);
    }

    [Fact]
    public void An_inline_table_may_span_lines_and_end_in_a_comma()
    {
        DEngineOptions options = _place.Options(_place.Cluster("[raft]\nelection = {\n  election_timeout_max = 0xBB8, # three seconds\n}"));
        Assert.Equal(3000, options.Election.ElectionTimeoutMaxMs);
    }

    [Theory]
    [InlineData("9081\" }, {", "9081\" } {", 4)]
    [InlineData("\"127.0.0.1:9081\"\n", "127.0.0.1:9081\n", 3)]
    [InlineData("\"127.0.0.1:9081\"\n", "“127.0.0.1:9081”\n", 3)]
    [InlineData("\"127.0.0.1:9081\"\n", "\"127.0.0.1:9081\n", 3)]
    [InlineData("node_id = 1", "node_id: 1", 2)]
    [InlineData("node_id = 1", "node_id = 1\nnode_id = 1", 3)]
    [InlineData("node_id = 1\n", "node_id = 1\r", 2)]
    [InlineData("[cluster]", "[cluster", 1)]
    [InlineData("db_root_dir", "[cluster]\ndb_root_dir", 5)]
    public void One_syntax_error_gives_one_mistake_on_its_line(string from, string to, int line)
    {
        ConfigurationMistake error = Assert.Single(_place.Load(_place.Cluster().Replace(from, to, StringComparison.Ordinal)).Mistakes);
        Assert.Equal((_place.PathOf("n1.toml"), line, "syntax"), (error.Source, error.Line, error.Field));
    }

    [Fact]
    public void A_default_is_not_blamed_for_a_value_that_could_not_be_read() => Assert.Equal(
        ["syntax"],
        _place.Load(_place.Cluster("[raft.election]\nelection_timeout_min = 3000\n? election_timeout_max = 4000")).Mistakes.Select(m => m.Field));

    [Fact]
    public void A_file_in_another_encoding_is_named_as_such()
    {
        File.WriteAllText(_place.PathOf("n1.toml"), _place.Cluster("# café"), Encoding.Latin1);
        Assert.Equal(
            ["n1.toml:7: syntax: found a byte that is not valid UTF-8 (column 6), allowed: UTF-8 text; save the file as UTF-8"],
            _place.Errors(ConfigurationDirectory.LoadPath(_place.PathOf("n1.toml"))));
    }

    [Theory]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32")]
    public void A_file_with_a_byte_order_mark_is_read_unless_it_is_truncated(string encoding)
    {
        string text = _place.Cluster("[tls]\nserver_certificate_path = 'café'\n").ReplaceLineEndings("\r\n");
        File.WriteAllText(_place.PathOf("n1.toml"), text, Encoding.GetEncoding(encoding));
        Assert.Equal("café", ConfigurationDirectory.LoadPath(_place.PathOf("n1.toml")).Options?.Tls.ServerCertificatePath);

        File.AppendAllText(_place.PathOf("n1.toml"), "\n");
        Assert.Contains("the file may be truncated",
            Assert.Single(_place.Errors(ConfigurationDirectory.LoadPath(_place.PathOf("n1.toml")))), StringComparison.Ordinal);
    }

    [Fact]
    public void UTF_16_without_a_byte_order_mark_is_rejected_without_showing_the_line()
    {
        File.WriteAllBytes(_place.PathOf("n1.toml"), Encoding.Unicode.GetBytes("cluster.secret = 'e2a94f63'"));
        Assert.Equal(
            ["n1.toml:1: syntax: found a zero byte (column 2), allowed: UTF-8 text; save the file as UTF-8"],
            _place.Errors(ConfigurationDirectory.LoadPath(_place.PathOf("n1.toml"))));
    }

    [Theory]
    [InlineData("cluster_id = \"shop", "the closing quote is missing")]
    [InlineData("cluster_id = [1, 2\nadvertise_address = \"a:1\"", "the array that starts on line 7 has no closing ]")]
    [InlineData("cluster_id = \"C:\\Users\\me\"", "write a path with / or in single quotes")]
    [InlineData("cluster_id\u00A0= \"shop\"", "the invisible character U+00A0")]
    [InlineData("[raft.snapshot]\renable = true", "not in CR alone")]
    [InlineData("```", "remove the Markdown fence")]
    [InlineData("[raft.snapshot]\nenable = True", "true or false in lower case")]
    [InlineData("[raft.election]\nelection_timeout_min = 1000ms", "without a unit")]
    public void A_common_syntax_error_gets_a_plain_hint(string lines, string hint) =>
        Assert.Contains(hint, string.Concat(_place.Errors(_place.Load(_place.Cluster(lines)))), StringComparison.Ordinal);

    [Theory]
    [InlineData("node_id = ", "[", "")]
    [InlineData("node_id = ", "{a=", "")]
    [InlineData("node_id", ".a", " = 1")]
    [InlineData("[cluster.node_id", ".a", "]")]
    [InlineData("", "[cluster]\n", "")]
    public void Hostile_depth_and_repetition_give_a_few_short_mistakes(string start, string repeated, string end)
    {
        string hostile = start + string.Concat(Enumerable.Repeat(repeated, 6000)) + end;
        ConfigurationResult result = _place.Load($"[cluster]\n{hostile}", new Dictionary<string, string> { ["DENGINE__CLUSTER__INITIAL_CLUSTER"] = hostile });
        Assert.Contains(result.Mistakes, m => m.Field == "syntax");
        Assert.Contains(result.Mistakes, m => m.Field == "cluster.initial_cluster");
        Assert.InRange(_place.Errors(result).Sum(line => line.Length), 1, 20_000);
    }

    [Fact]
    public void A_file_that_is_truncated_or_mistyped_anywhere_gives_errors_within_it_and_no_exception()
    {
        const string Text = "[cluster]\nnode_id = 0\ninitial_cluster = [\n  { id = 1, address = \"a\\u0062:1\" },\n]\n[[raft.x]]\n'y' = \"\"\"z\"\"\"";
        for (int at = 0; at < Text.Length; at++)
        {
            foreach (string text in "\"'[]{}=,.\\\r\0".Select(slip => Text.Insert(at, $"{slip}")).Append(Text[..at]))
            {
                if (TomlReader.Read(text).Error is { } error) Assert.InRange(error.Position?.Line ?? 0, 1, text.Count(c => c == '\n') + 1);
            }
        }
    }
}
