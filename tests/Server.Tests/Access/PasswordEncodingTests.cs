using System.Net;
using System.Text;
using DEngine.Protocol.Messages;
using DEngine.Server.CommandLine;
using DEngine.Server.CommandLine.Access;
using Grpc.Core;

namespace DEngine.Server.Tests.Access;

/// <summary>However a password reaches a node, it is either decoded as intended or rejected.</summary>
public sealed class PasswordEncodingTests(SecuredNode node) : IClassFixture<SecuredNode>
{
    [Theory]
    [InlineData("utf-8", false, "päss", "\n")]
    [InlineData("utf-8", true, " päss\t🔑 ", "\r\n")]
    [InlineData("utf-16", true, "päss", "\r\n")]
    public async Task A_file_in_Unicode_sets_the_password_that_it_holds(string charset, bool hasMark, string password, string lineEnd)
    {
        Encoding encoding = Encoding.GetEncoding(charset);
        byte[] file = [.. hasMark ? encoding.GetPreamble() : [], .. encoding.GetBytes(password + lineEnd)];

        Assert.Equal((0, ""), await RunAsync("user passwd app --user root:secret:root", terminal => terminal with { In = new MemoryStream(file) }));

        using HttpResponseMessage response = await node.Http.PostAsJsonAsync("/login", new { user = "app", password });
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
    }

    [Theory]
    [InlineData("utf-8", true, "secret:root\r\nsecond line", 0)]
    [InlineData("utf-16", true, "secret:root", 0)]
    [InlineData("utf-16", false, "secret:root", 2)]
    [InlineData("latin1", false, "päss", 2)]
    [InlineData("utf-8", false, "", 2)]
    public async Task The_password_for_authentication_can_come_from_a_file(string charset, bool hasMark, string text, int exitCode)
    {
        Encoding encoding = Encoding.GetEncoding(charset);
        string path = Path.GetTempFileName();
        await File.WriteAllBytesAsync(path, [.. hasMark ? encoding.GetPreamble() : [], .. encoding.GetBytes(text)]);

        (int byOption, _) = await RunAsync($"user list --user root --password-file {path}", static terminal => terminal);
        (int byVariable, _) =
            await RunAsync("user list --user root", terminal => terminal with { Variable = name => name == "DENGINE_PASSWORD_FILE" ? path : null });

        File.Delete(path);
        Assert.Equal((exitCode, exitCode), (byOption, byVariable));
    }

    [Theory]
    [InlineData("latin1", "päss\r\n")]
    [InlineData("latin1", "café")]
    [InlineData("utf-16", "pass\r\n")]
    public async Task A_password_file_in_another_encoding_is_rejected(string charset, string text) =>
        await AssertRejectedAsync("user add new --user root:secret:root",
            terminal => terminal with { In = new MemoryStream(Encoding.GetEncoding(charset).GetBytes(text)) });

    [Theory]
    [InlineData("user add new --user root:secret:root")]
    [InlineData("get own/k --user root")]
    public async Task A_password_from_a_terminal_in_another_encoding_is_rejected(string command) =>
        await AssertRejectedAsync(command, terminal => terminal with { AskSecret = _ => "p\uFFFDss" });

    [Theory]
    [InlineData("get own/k --user root", "DENGINE_PASSWORD", "p\uFFFDss")]
    [InlineData("get own/k", "DENGINE_USER", "root:p\uFFFDss")]
    public async Task A_password_from_an_environment_variable_in_another_encoding_is_rejected(string command, string variable, string value) =>
        await AssertRejectedAsync(command, terminal => terminal with { Variable = name => name == variable ? value : null });

    [Fact]
    public void The_prompt_keeps_a_tab_and_backspace_deletes_an_entire_surrogate_pair()
    {
        StringBuilder typed = new();
        foreach (char sign in "a\t🔑\bb")
            SecretPrompt.Type(new ConsoleKeyInfo(sign, sign == '\b' ? ConsoleKey.Backspace : ConsoleKey.None, false, false, false), typed);
        Assert.Equal("a\tb", typed.ToString());
    }

    [Theory]
    [InlineData("/login", "user")]
    [InlineData("/v3/auth/authenticate", "name")]
    [InlineData("/v3/auth/user/add", "name")]
    public async Task JSON_in_another_encoding_is_rejected(string path, string field)
    {
        using HttpRequestMessage request = new(HttpMethod.Post, new Uri(path, UriKind.Relative));
        request.Content = new ByteArrayContent(Encoding.Latin1.GetBytes($$"""{"{{field}}":"new","password":"päss"}"""));
        request.Headers.TryAddWithoutValidation("Authorization", await node.TokenOfAsync("root"));
        using HttpResponseMessage response = await node.Http.SendAsync(request);
        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
    }

    [Fact]
    public async Task A_password_in_another_encoding_is_rejected_in_gRPC_and_in_native_authentication()
    {
        byte[] name = [3, .. "new"u8], password = [4, .. Encoding.Latin1.GetBytes("päss")];
        Assert.False(ClientLogin.TryRead([.. name, .. password], out _, out _));

        Marshaller<byte[]> plain = new(bytes => bytes, bytes => bytes);
        using AsyncUnaryCall<byte[]> call = node.Channel.CreateCallInvoker().AsyncUnaryCall(
            new Method<byte[], byte[]>(MethodType.Unary, "etcdserverpb.Auth", "UserAdd", plain, plain), null,
            new CallOptions([new Metadata.Entry("token", await node.TokenOfAsync("root"))]), [0x0A, .. name, 0x12, .. password]);
        await Assert.ThrowsAsync<RpcException>(() => call.ResponseAsync);
        Assert.Null(await node.Engine.Client.Auth.GetUserAsync("new"));
    }

    private async Task AssertRejectedAsync(string command, Func<Terminal, Terminal> change)
    {
        (int exitCode, string error) = await RunAsync(command, change);
        Assert.Equal(2, exitCode);
        Assert.Contains("UTF-8", error, StringComparison.Ordinal);
        Assert.Null(await node.Engine.Client.Auth.GetUserAsync("new"));
    }

    private async Task<(int ExitCode, string Error)> RunAsync(string command, Func<Terminal, Terminal> change)
    {
        using StringWriter error = new();
        int exitCode =
            await DEngineCommandLine.RunAsync([.. command.Split(' '), "-e", node.Address, "--timeout", "60"], change(new Terminal(TextWriter.Null, error)));
        return (exitCode, error.ToString());
    }
}
