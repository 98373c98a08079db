
namespace DEngine.Server.Http;

/// <summary>The handler of a path. A route for GET also serves HEAD.</summary>
/// <param name="Method">The only HTTP method that is allowed, or null for any.</param>
/// <param name="Handler">
/// Handles the request. It may throw <see cref="ApiException"/> and the engine's exceptions, which the dispatcher converts to responses.
/// </param>
internal sealed record HttpRoute(string? Method, Func<HttpContext, Task> Handler)
{
    /// <summary>The value of the Allow header.</summary>
    public string? Allowed => Method == HttpMethods.Get ? "GET, HEAD" : Method;

    public bool Allows(string method) => Method is null || HttpMethods.Equals(method, Method) || (HttpMethods.IsGet(Method) && HttpMethods.IsHead(method));
}
