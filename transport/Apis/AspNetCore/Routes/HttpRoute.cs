
namespace DEngine.Server.Http;

/// <summary>What answers a path. HEAD goes where GET goes.</summary>
/// <param name="Method">The one method allowed; null: any.</param>
/// <param name="Handler">May throw <see cref="ApiException"/> and what the engine throws: the dispatcher turns them into answers.</param>
internal sealed record HttpRoute(string? Method, Func<HttpContext, Task> Handler)
{
    /// <summary>The value of the header Allow.</summary>
    public string? Allowed => Method == HttpMethods.Get ? "GET, HEAD" : Method;

    public bool Allows(string method) => Method is null || HttpMethods.Equals(method, Method) || (HttpMethods.IsGet(Method) && HttpMethods.IsHead(method));
}
