;; For your init file. It uses eglot, which is part of Emacs 29.
(define-derived-mode pspec-mode prog-mode "pspec" (setq-local comment-start "# "))
(add-to-list 'auto-mode-alist '("\\.pspec\\'" . pspec-mode))
(with-eval-after-load 'eglot (add-to-list 'eglot-server-programs '(pspec-mode . ("pyspec" "lsp"))))
(add-hook 'pspec-mode-hook #'eglot-ensure)
